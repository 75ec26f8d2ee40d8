// Every scenario of request coalescing, in every layout.
import { cellsOf } from '../scenario.ts';
import { MATRIX } from './matrix.ts';
import { SITUATIONS } from './situations.ts';

export const CELLS = [...MATRIX, ...SITUATIONS].flatMap(cellsOf);
