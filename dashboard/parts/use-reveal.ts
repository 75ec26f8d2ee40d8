// Scrolls to a panel that the user has opened. On a phone, it can be screens away from the link that opens it.
import type { RefObject } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

/** A panel that begins further down shows too little to be noticed. */
const VISIBLE_RATIO = 0.7;

/** `opened` names what the user has opened, and is undefined if nothing. Give the result to the panel as its `ref`. */
export function useReveal<Panel extends HTMLElement>(opened: string | undefined): RefObject<Panel | null> {
  const panel = useRef<Panel>(null);
  useEffect(() => {
    if (opened === undefined) return;
    const reveal = () => {
      const top = panel.current?.getBoundingClientRect().top ?? 0;
      if (top < 0 || top > VISIBLE_RATIO * innerHeight) panel.current?.scrollIntoView();
    };
    // A link to what is open already changes no state.
    const revealAgain = ({ target }: Event) =>
      (target as Element).closest('main a')?.getAttribute('href') === location.hash && reveal();
    reveal();
    addEventListener('click', revealAgain);
    return () => removeEventListener('click', revealAgain);
  }, [opened]);
  return panel;
}
