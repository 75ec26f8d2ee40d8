// Preloaded into the start command: it dies as soon as its first workerd has a PID, which it prints as log-spawns.ts does.
import childProcess from 'node:child_process';
import { writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

childProcess.spawn = new Proxy(childProcess.spawn, {
  apply(spawn, self, args) {
    const child: childProcess.ChildProcess = Reflect.apply(spawn, self, args);
    if (!child.spawnargs.includes('serve')) return child;
    writeSync(2, `spawned ${child.pid} ${child.spawnargs.join(' ')}\n`);
    process.kill(process.pid, 'SIGKILL');
  },
});
syncBuiltinESMExports();
