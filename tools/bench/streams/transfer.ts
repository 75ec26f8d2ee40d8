// Sends one body through a proxy, in either direction, without keeping it.

import { request as httpRequest, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { chunks } from './chunks.ts';

export type Direction = 'download' | 'upload';

/** Resolves with the number of bytes that the other end received. */
export async function transfer(direction: Direction, url: string, bytes: number): Promise<number> {
  return direction === 'download' ? download(`${url}/${bytes}`) : upload(url, bytes);
}

/** Resolves with the number of bytes received. */
export async function download(url: string): Promise<number> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    httpRequest(url, { agent: false }, resolve).on('error', reject).end();
  });
  let bytes = 0;
  for await (const data of response as AsyncIterable<Buffer>) bytes += data.length;
  return bytes;
}

async function upload(url: string, bytes: number): Promise<number> {
  const headers = { 'content-length': bytes };
  const request = httpRequest(`${url}/`, { method: 'PUT', agent: false, headers });
  const responded = new Promise<IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject);
  });
  await pipeline(chunks(bytes), request);
  return Number(await text(await responded));
}
