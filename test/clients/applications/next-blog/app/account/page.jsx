import { publish, signOut, upload } from '../actions.js';

export default function Account() {
  return (
    <main>
      <p>Hello, editor</p>
      <form action={publish}>
        <input name="title" />
        <button type="submit">Publish</button>
      </form>
      <form action={upload}>
        <input name="file" type="file" />
        <button type="submit">Upload</button>
      </form>
      <form action={signOut}>
        <button type="submit">Sign out</button>
      </form>
    </main>
  );
}
