import { revalidatePath } from 'next/cache';
import { connection } from 'next/server';
import type { ReactNode } from 'react';
import { db } from '../db';

async function add(form: FormData): Promise<void> {
  'use server';
  const text = form.get('text');
  if (typeof text === 'string' && text.trim() !== '')
    await db.insertInto('note').values({ text }).execute();
  revalidatePath('/');
}

export default async function Page(): Promise<ReactNode> {
  await connection(); // Render on request, since a build has no database.
  const notes = await db.selectFrom('note').selectAll().orderBy('id', 'desc').limit(100).execute();
  return (
    <main>
      <form action={add}>
        <input name="text" aria-label="Note" required />
        <button type="submit">Add</button>
      </form>
      <ul>
        {notes.map(({ id, text }) => (
          <li key={id}>{text}</li>
        ))}
      </ul>
    </main>
  );
}
