// The button of an action that takes two clicks. Once armed, it pauses, because a double tap on a phone or a double
// press of Enter arrives as two single clicks.
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';

/** A little longer than the usual limit for a double click. */
const PAUSE_MS = 600;

export interface ConfirmButtonProps {
  /** The next click runs the action. */
  readonly isArmed: boolean;
  readonly isDisabled: boolean;
  readonly isDangerous?: boolean;
  /** Without it, the button submits its form. */
  readonly onClick?: () => void;
  readonly children: ComponentChildren;
}

export function ConfirmButton({ isArmed, isDisabled, isDangerous, onClick, children }: ConfirmButtonProps) {
  const [hasPaused, setPaused] = useState(false);
  useEffect(() => {
    if (!isArmed) return setPaused(false);
    const timer = setTimeout(() => setPaused(true), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [isArmed]);
  const isPausing = isArmed && !hasPaused;
  return (
    <button
      type={onClick ? 'button' : 'submit'}
      class={`do ${isDangerous ? 'danger' : ''} ${isArmed ? 'main' : ''}`}
      disabled={isDisabled}
      // `disabled` would take the focus away. Enter in a field submits by a click on this button, so it pauses too.
      aria-disabled={isPausing || undefined}
      onClick={(event) => (isPausing ? event.preventDefault() : onClick?.())}
    >
      {children}
    </button>
  );
}
