// Imported first by the supervisor, which mostly waits. It turns off V8's optimizing compilers, whose code and working
// memory would stay resident, and keeps the young generation from growing. That saves about 15 MB.
import { setFlagsFromString } from 'node:v8';

for (const flag of ['--no-turbofan', '--no-maglev', '--semi-space-growth-factor=1']) setFlagsFromString(flag);
