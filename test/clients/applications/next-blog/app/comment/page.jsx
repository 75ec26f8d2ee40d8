'use client';
import { useActionState } from 'react';
import { comment } from '../actions.js';

export default function Comment() {
  const [sent, send] = useActionState(comment, '');
  return (
    <form action={send}>
      <p>{sent}</p>
      <input name="text" />
      <button type="submit">Send</button>
    </form>
  );
}
