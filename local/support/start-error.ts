// An error that the user can act on, such as one that stops a start. Its message is printed without a stack.

export class StartError extends Error {
  override readonly name = 'StartError';
}

/** The message of an error on one line, whatever was thrown. */
export function sentenceOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replaceAll(/\s*\n\s*/g, ' ');
}
