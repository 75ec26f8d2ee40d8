// The lines of a plot stand out from the page and differ from each other, in both themes and with dichromatic vision.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

type Vector = readonly number[];

/** On linear RGB: Machado, Oliveira and Fernandes (2009), severity 1. */
const VISIONS: Record<string, readonly Vector[]> = {
  normal: [
    [1, 0, 0],
    [0, 1, 0],
    [0, 0, 1],
  ],
  protanopia: [
    [0.152286, 1.052583, -0.204868],
    [0.114503, 0.786281, 0.099216],
    [-0.003882, -0.048116, 1.051998],
  ],
  deuteranopia: [
    [0.367322, 0.860646, -0.227968],
    [0.280085, 0.672501, 0.047413],
    [-0.01182, 0.04294, 0.968881],
  ],
  tritanopia: [
    [1.255528, -0.076749, -0.178779],
    [-0.078411, 0.930809, 0.147602],
    [0.004733, 0.691367, 0.3039],
  ],
};
/** Each row divided by the white point D65. */
const TO_XYZ = [
  [0.4339, 0.3762, 0.1899],
  [0.2126, 0.7152, 0.0722],
  [0.0177, 0.1095, 0.8728],
];
/** CIE76. About 2 is just noticeable. */
const DISTANCE_MIN = 25;
/** WCAG 2, criterion 1.4.11. */
const CONTRAST_MIN = 3;

const tokens = readFileSync(new URL('../../../dashboard/css/tokens.css', import.meta.url), 'utf8');

const times = (matrix: readonly Vector[], vector: Vector) =>
  matrix.map((row) =>
    Math.max(
      0,
      row.reduce((sum, factor, i) => sum + factor * (vector[i] ?? 0), 0),
    ),
  );

function lab(rgb: Vector): Vector {
  const [x = 0, y = 0, z = 0] = times(TO_XYZ, rgb).map((t) =>
    t > 0.008856 ? Math.cbrt(t) : 7.787 * t + 16 / 116,
  );
  return [116 * y - 16, 500 * (x - y), 200 * (y - z)];
}

describe.each([
  ['light', 1],
  ['dark', 2],
])('in the %s theme', (_, themeIndex) => {
  const colours = (name: string) =>
    [...tokens.matchAll(new RegExp(`--${name}: light-dark\\(#(\\w+), #(\\w+)\\)`, 'g'))].map((match) =>
      [...Buffer.from(match[themeIndex] ?? '', 'hex')]
        .map((byte) => byte / 255)
        .map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)),
    );
  const series = colours('series-\\d');

  it('four colours have contrast with the page', () => {
    const luminance = (rgb: Vector) => (times(TO_XYZ, rgb)[1] ?? 0) + 0.05;
    const paper = luminance(colours('paper')[0] ?? []);
    expect(series).toHaveLength(4);
    for (const line of series.map(luminance))
      expect(Math.max(line / paper, paper / line)).toBeGreaterThanOrEqual(CONTRAST_MIN);
  });

  it.each(Object.entries(VISIONS))('they differ with %s vision', (_, matrix) => {
    const seen = series.map((rgb) => lab(times(matrix, rgb)));
    for (const [i, a] of seen.entries()) {
      for (const [j, b] of seen.slice(0, i).entries()) {
        const distance = Math.hypot(...a.map((value, axis) => value - (b[axis] ?? 0)));
        expect(distance, `series ${j + 1} and ${i + 1}`).toBeGreaterThanOrEqual(DISTANCE_MIN);
      }
    }
  });
});
