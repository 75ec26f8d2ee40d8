// The file in a state directory that holds the URL of its edge. The start writes it, and the CLI reads it.

export const ADDRESS_FILE = 'control-url';
