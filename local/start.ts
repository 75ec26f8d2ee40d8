// `npm start` in a clone, `roundel start` of a package. Loading the program takes a moment, in which a reload or a log
// rotation would kill it. There is nothing to reload yet, since the files are read afterwards.
export {};

process.on('SIGUSR2', () => {});
await import('./start/run-service.ts');
