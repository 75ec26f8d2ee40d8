// Drops input that only repeats the last: the second click of a double click, and an Enter key that is held down. By
// then the first has often put another button under the pointer or the focus.

export function ignoreRepeatedInput(): void {
  const ignore = (event: Event) => {
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener(
    'click',
    (event) => event.detail > 1 && (event.target as Element).closest('button, a') && ignore(event),
    true,
  );
  addEventListener(
    'keydown',
    (event) =>
      event.repeat &&
      event.key === 'Enter' &&
      !(event.target instanceof HTMLTextAreaElement) &&
      ignore(event),
    true,
  );
}
