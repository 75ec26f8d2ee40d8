// A table that is described by its columns, so that a heading and its cells share their alignment and visibility.
import type { ComponentChildren, Ref } from 'preact';

/** The class is `num` by default. A `wide` column is hidden on a phone, and a `free` one takes the remaining width. */
export type Column<Row> = readonly [
  heading: ComponentChildren,
  cell: (row: Row) => ComponentChildren,
  className?: string,
];

export interface TableProps<Row> {
  readonly rows: readonly Row[];
  readonly columns: readonly (Column<Row> | false | null)[];
  /** The index of the column that names the row. */
  readonly nameAt?: number;
  /** Needed if rows that hold the focus can change their order. */
  readonly keyOf?: (row: Row) => string | number;
  readonly classOf?: (row: Row) => string;
  readonly tableRef?: Ref<HTMLTableElement>;
}

/** Renders nothing without rows. */
export function Table<Row>({ rows, columns, nameAt = 0, keyOf, classOf, tableRef = null }: TableProps<Row>) {
  if (rows.length === 0) return null;
  const shown = columns.filter((column) => !!column);
  return (
    <table ref={tableRef}>
      <thead>
        <tr>
          {shown.map(([heading, , className = 'num'], at) => (
            <th key={at} class={className}>
              {className === 'free' ? <span class="cut">{heading}</span> : heading}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={keyOf?.(row) ?? index} class={classOf?.(row)}>
            {shown.map(([, cell, className = 'num'], at) => {
              const Cell = at === nameAt ? 'th' : 'td';
              return (
                <Cell key={at} scope={at === nameAt ? 'row' : undefined} class={className}>
                  {cell(row)}
                </Cell>
              );
            })}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** A name that is cut to fit its cell, and shown whole on hover. */
export const cutName = (text: string, href?: string, className = '') =>
  href === undefined ? (
    <span class="cut" title={text}>
      {text}
    </span>
  ) : (
    <a class={`cut ${className}`} href={href} title={text}>
      {text}
    </a>
  );
