import { readFileSync } from 'node:fs';
import { basename } from 'node:path';

export async function GET(_, { params }) {
  return new Response(readFileSync(`uploads/${basename((await params).name)}`));
}
