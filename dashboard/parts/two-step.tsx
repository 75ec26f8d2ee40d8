// A button with confirmation, for an action that cannot simply be undone. Its consequences are shown beside it; the
// first click arms it, the second runs it.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { ConfirmButton } from './confirm-button.tsx';

export interface TwoStepProps {
  readonly name: string;
  /** The label of the armed button: "Delete now". */
  readonly confirmLabel: string;
  /** The label of the button that disarms it. */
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
      <ConfirmButton isArmed={isArmed} isDisabled={isDisabled} isDangerous onClick={click}>
        {isArmed ? confirmLabel : name}
      </ConfirmButton>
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
