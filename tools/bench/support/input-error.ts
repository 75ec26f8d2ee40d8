// An input of a lab that cannot be used. It is printed as one line to stderr, without a stack.

export class InputError extends Error {
  override readonly name = 'InputError';
}
