// The styles of a plot's series. Each has its own colour (after Okabe and Ito, darkened or lightened for contrast),
// shape and dash, so that readers who do not see colours can tell them apart too.

export interface SeriesStyle {
  readonly light: string;
  readonly dark: string;
  readonly dash: string;
  /** An SVG path around (0, 0), about 9 pixels wide. */
  readonly shape: string;
}

export const SERIES_STYLES: readonly SeriesStyle[] = [
  { light: '#0072b2', dark: '#56b4e9', dash: '', shape: '<circle r="4.5"/>' },
  { light: '#c44e00', dark: '#ff9a5c', dash: '7 3', shape: '<rect x="-4" y="-4" width="8" height="8"/>' },
  { light: '#00795a', dark: '#3ccf9f', dash: '2 3', shape: '<path d="M0-5.5 5 4-5 4Z"/>' },
  { light: '#a0437f', dark: '#eba3cf', dash: '9 3 2 3', shape: '<path d="M0-5.8 5.8 0 0 5.8-5.8 0Z"/>' },
  { light: '#7d6200', dark: '#f0d04b', dash: '4 2', shape: '<path d="M-5-3.5 5-3.5 0 5.5Z"/>' },
  {
    light: '#4a4a4a',
    dark: '#d0d0d0',
    dash: '1 2',
    shape: '<path d="M-4.5-4.5 4.5 4.5M-4.5 4.5 4.5-4.5" class="stroke"/>',
  },
];

export function styleOf(series: number): SeriesStyle {
  const style = SERIES_STYLES[series];
  if (!style)
    throw new Error(`Cannot draw series ${series + 1} of a plot: there are ${SERIES_STYLES.length} styles`);
  return style;
}

/** The classes s0, s1, …: fill and stroke of each series. The page decides which scheme applies. */
export function styleRules(scheme: 'light' | 'dark'): string {
  return SERIES_STYLES.map((style, i) => `.s${i}{fill:${style[scheme]};stroke:${style[scheme]}}`).join('');
}
