import { tabStorage } from './tab-storage.ts';

const TOKEN = 'token';

export function keptToken(): string | undefined {
  return tabStorage.get(TOKEN);
}

export function keepToken(token: string): void {
  tabStorage.set(TOKEN, token);
}

export function forgetToken(): void {
  tabStorage.delete(TOKEN);
}
