// A thread that simulates one run after the other.
import { parentPort } from 'node:worker_threads';
import { serveTasks } from '../harness/in-threads.ts';
import { simulateQueues } from './simulate-queues.ts';

serveTasks(parentPort, simulateQueues);
