// The entry point of `npm start` in a clone and `roundel start` in a package. It ignores SIGUSR2 (reload, log rotation)
// before it imports the real program, because that takes a moment in which the signal would kill the process. There is
// nothing to reload yet, since the files are read afterwards.
import './compile-cache.mjs';
import './support/small-footprint.ts';

process.on('SIGUSR2', () => {});
await import('./start/run-service.ts');
