// The colours of the style sheet for canvases, which know no variables. Asking the browser is expensive: once for each look.

export type ColourName = '--soft' | '--line' | '--bad' | `--series-${number}`;

const known = new Map<ColourName, string>();
let look = '';

/** `box`: an element inside the page, whose own colour is not set. */
export function colourOf(box: HTMLElement, name: ColourName, theme: string): string {
  if (theme !== look) known.clear();
  look = theme;
  const colour = known.get(name) ?? resolved(box, name);
  known.set(name, colour);
  return colour;
}

function resolved(box: HTMLElement, name: ColourName): string {
  box.style.color = `var(${name})`;
  const { color } = getComputedStyle(box);
  box.style.color = '';
  return color;
}
