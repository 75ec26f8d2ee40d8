import { readFileSync } from 'node:fs';

export default function Home() {
  return <h2>{readFileSync('title.txt', 'utf8')}</h2>;
}
