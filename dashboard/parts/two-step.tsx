// An action that cannot simply be undone: its consequences stand beside it, the first click arms it, the second does it.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

export interface TwoStepProps {
  readonly name: string;
  /** On the button once it is armed: "Delete now". */
  readonly sure: string;
  /** On the button that disarms it. */
  readonly undo?: string;
  readonly isDisabled?: boolean;
  readonly onSure: () => void;
  readonly children: ComponentChildren;
}

export function TwoStep({ name, sure, undo = 'Cancel', isDisabled = false, onSure, children }: TwoStepProps) {
  const [isArmed, setArmed] = useState(false);
  const click = () => {
    setArmed(!isArmed);
    if (isArmed) onSure();
  };
  return (
    <li>
      <button type="button" class={`do ${isArmed ? 'main' : ''}`} disabled={isDisabled} onClick={click}>
        {isArmed ? sure : name}
      </button>
      <div>
        {children}
        {isArmed && (
          <button type="button" class="plain" onClick={() => setArmed(false)}>
            {undo}
          </button>
        )}
      </div>
    </li>
  );
}
