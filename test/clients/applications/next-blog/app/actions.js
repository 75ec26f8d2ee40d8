'use server';
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { revalidatePath } from 'next/cache';
import { cookies } from 'next/headers';
import { redirect } from 'next/navigation';

export async function signIn() {
  (await cookies()).set('session', 'editor', { httpOnly: true });
  redirect('/account');
}

export async function signOut() {
  (await cookies()).delete('session');
  redirect('/login');
}

export async function comment(_, form) {
  return form.get('text');
}

export async function publish(form) {
  writeFileSync('title.txt', form.get('title'));
  revalidatePath('/');
  redirect('/about');
}

export async function upload(form) {
  const file = form.get('file');
  mkdirSync('uploads', { recursive: true });
  writeFileSync(`uploads/${basename(file.name)}`, await file.bytes());
  redirect('/about');
}
