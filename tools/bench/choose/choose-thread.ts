// A thread that simulates one row of the comparison after the other.
import { parentPort } from 'node:worker_threads';
import { serveTasks } from '../harness/in-threads.ts';
import { simulateRow } from './simulate-pool.ts';

serveTasks(parentPort, simulateRow);
