import Link from 'next/link';
import './style.css';

export default function Layout({ children }) {
  return (
    <html lang="en">
      <body>
        <Link href="/about">About</Link>
        {children}
      </body>
    </html>
  );
}
