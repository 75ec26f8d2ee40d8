import { signIn } from '../actions.js';

export default function Login() {
  return (
    <form action={signIn}>
      <input name="password" type="password" />
      <button type="submit">Sign in</button>
    </form>
  );
}
