import { useState } from 'preact/hooks';
import { numberText } from './format.ts';
import { linkTo } from './view.ts';

/** Maximum number of database links. Ten thousand links would freeze the page, and nobody would read them. */
const SHOWN_MAX = 40;

interface Props {
  /** Name of the dashboard view, such as 'data', that opens when the user picks a database. */
  readonly view: string;
  readonly databases: readonly string[];
  readonly chosen: string;
}

/** Links to the databases. If there are many, shows a search box and only the first matches. */
export function DatabaseChoice({ view, databases, chosen }: Props) {
  const [wanted, setWanted] = useState('');
  const text = wanted.toLowerCase();
  const found = databases.filter((name) => name.toLowerCase().includes(text));
  const shown = [...new Set([chosen, ...found.slice(0, SHOWN_MAX)])];
  const isMany = databases.length > SHOWN_MAX;
  const hidden = found.length - SHOWN_MAX;
  return (
    <nav class="tabs" aria-label="Databases">
      {isMany && (
        <input
          type="search"
          placeholder={`Find one of ${numberText(databases.length)} databases`}
          aria-label="Find a database"
          value={wanted}
          onInput={({ currentTarget }) => setWanted(currentTarget.value)}
        />
      )}
      {(isMany ? shown : databases).map((name) => (
        <a
          key={name}
          href={linkTo(view, { database: name })}
          aria-current={name === chosen ? 'page' : undefined}
        >
          {name}
        </a>
      ))}
      {hidden > 0 && <span class="quiet">and {numberText(hidden)} more</span>}
    </nav>
  );
}
