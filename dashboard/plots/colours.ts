// Resolves the style sheet's colours for canvases, which do not support CSS variables. Querying the browser is
// expensive, so they are cached for the current theme.

export type ColourName = '--soft' | '--line' | '--bad' | `--series-${number}`;

const known = new Map<ColourName, string>();
let cachedTheme = '';

/** `box`: an element inside the page, whose own colour is not set. */
export function colourOf(box: HTMLElement, name: ColourName, theme: string): string {
  if (theme !== cachedTheme) known.clear();
  cachedTheme = theme;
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
