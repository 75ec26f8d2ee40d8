// A thread that simulates one cell of the comparison after the other.
import { parentPort } from 'node:worker_threads';
import { serveTasks } from '../harness/in-threads.ts';
import { simulateCell } from './simulate-pool.ts';

serveTasks(parentPort, simulateCell);
