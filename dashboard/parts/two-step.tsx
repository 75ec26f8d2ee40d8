// An action that cannot simply be undone: its consequences stand beside it, the first click arms it, the second does it.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

export interface TwoStepProps {
  readonly name: string;
  /** On the button once it is armed: "Delete now". */
  readonly confirmLabel: string;
  /** On the button that disarms it. */
  readonly cancelLabel?: string;
  readonly isDisabled?: boolean;
  readonly onConfirm: () => void;
  readonly children: ComponentChildren;
}

export function TwoStep({
  name,
  confirmLabel,
  cancelLabel = 'Cancel',
  isDisabled = false,
  onConfirm,
  children,
}: TwoStepProps) {
  const [isArmed, setArmed] = useState(false);
  const click = () => {
    setArmed(!isArmed);
    if (isArmed) onConfirm();
  };
  return (
    <li>
      <button type="button" class={`do ${isArmed ? 'main' : ''}`} disabled={isDisabled} onClick={click}>
        {isArmed ? confirmLabel : name}
      </button>
      <div>
        {children}
        {isArmed && (
          <button type="button" class="plain" onClick={() => setArmed(false)}>
            {cancelLabel}
          </button>
        )}
      </div>
    </li>
  );
}
