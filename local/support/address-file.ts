// The files in a state directory by which the CLI finds the server. The start writes them.

/** Holds the URL of the edge. */
export const ADDRESS_FILE = 'control-url';
/** Holds the path of the socket for `roundel restart`. */
export const RESTART_FILE = 'restart-socket';
