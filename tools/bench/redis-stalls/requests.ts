// Redis requests that are encoded beforehand, and whose replies are read afterwards. Time that the lab spends on either would
// count as a delay of its page requests.
import { request } from 'node:http';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { EdgeProcess } from '../harness/edge-process.ts';
import type { Command, Workload } from './workloads.ts';

const NAMESPACE = 'stalls';

export interface PreparedRequest {
  send(): Promise<Buffer>;
  /** The first error among the replies. Throws if they are incomplete. */
  errorIn(replies: Buffer): string | null;
}

export function prepare(
  edge: EdgeProcess,
  via: Workload['via'],
  commands: readonly Command[],
): PreparedRequest {
  if (via === 'REST pipeline') return restPipeline(edge, commands);
  return respPipeline(edge, via === 'MULTI' ? [['MULTI'], ...commands, ['EXEC']] : commands);
}

const encode = (command: Command) =>
  `*${command.length}\r\n${command.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

/** No value in the workloads has a line break, so a line that begins with a minus sign is an error. */
function respPipeline({ redisPort, token }: EdgeProcess, commands: readonly Command[]): PreparedRequest {
  const session = [['AUTH', NAMESPACE, token], ...commands, ['ECHO', 'end'], ['QUIT']];
  const bytes = Buffer.from(session.map(encode).join(''), 'latin1');
  return {
    send() {
      const socket = connect(redisPort ?? 0, '127.0.0.1');
      socket.write(bytes);
      return buffer(socket);
    },
    errorIn(replies) {
      const text = replies.toString('latin1');
      if (!text.endsWith('\r\nend\r\n+OK\r\n'))
        throw new Error(`The connection ended early: ${text.slice(-200)}`);
      return /^-(.*)/m.exec(text)?.[1] ?? null;
    },
  };
}

function restPipeline({ url, token }: EdgeProcess, commands: readonly Command[]): PreparedRequest {
  const body = Buffer.from(JSON.stringify(commands));
  const options = { method: 'POST', agent: false, headers: { authorization: `Bearer ${token}` } };
  return {
    send: () =>
      new Promise((resolve, reject) => {
        request(`${url}/_roundel/redis/${NAMESPACE}/pipeline`, options, (response) =>
          resolve(buffer(response)),
        )
          .on('error', reject)
          .end(body);
      }),
    errorIn(replies) {
      const parsed: { error?: string }[] = [JSON.parse(replies.toString())].flat();
      return parsed.find(({ error }) => error !== undefined)?.error ?? null;
    },
  };
}
