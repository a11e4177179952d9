/** Shows the results and the notes of a SQL text. */
import { useState } from "preact/hooks"
import { isTimeColumn } from "../../../../../streams/sql/time-columns.js"
import { columnsMax, type Output, type Result } from "../../../shared/sql-output.js"
import { Checkbox } from "../../kit/fields.js"
import { countText, plural } from "../../kit/format.js"
import { Note, Time } from "../../kit/layout.js"
import { type Column, Rows } from "../../kit/table.js"

type Row = readonly [key: string | number, cells: ReadonlyMap<string, string | null>]

function Cell({ text, isTime }: { readonly text: string | null; readonly isTime: boolean }) {
  if (text === null) return <span class="muted">NULL</span>
  return isTime && /^-?\d{1,15}$/.test(text) ? <Time ms={Number(text)} /> : <span>{text}</span>
}

function ResultTable({ result, label }: { readonly result: Result; readonly label: string }) {
  const [isReversed, setReversed] = useState(false)
  const rows: Row[] = [...result.rows]
  const columns = [...result.columns].map(
    ([title, type]): Column<Row> => ({
      title,
      value: ([, cells]) => cells.get(title) ?? null,
      show: ([, cells]) => <Cell text={cells.get(title) ?? null} isTime={isTimeColumn(title, type)} />,
      ...(isTimeColumn(title, type) && { width: 13.5 }),
    }),
  )
  return (
    <div class="stack sql-result">
      <div class="row spread">
        <span class="muted">
          {result.cut === "stream" ? `Only the last ${countText(rows.length)} rows` : plural(rows.length, "row")}
          {columns.length === columnsMax && `, at most ${columnsMax} columns`}
        </span>
        <Checkbox label="Last row first" value={isReversed} onChange={setReversed} />
      </div>
      {result.cut === "table" && (
        <Note tone="warn">
          The result has more rows, and any of them can be missing here. Narrow it with WHERE or HAVING.
        </Note>
      )}
      <Rows label={label} rows={isReversed ? rows.reverse() : rows} columns={columns} keyOf={([key]) => key} />
    </div>
  )
}

export function Results({ output: { parts, error } }: { readonly output: Output }) {
  return (
    <>
      {[...parts.entries()].map(([place, part]) =>
        typeof part === "string" ? (
          <p key={place} class="sql-text muted">
            {part}
          </p>
        ) : (
          <ResultTable key={place} result={part} label={`Result ${place + 1}`} />
        ),
      )}
      {error && (
        <p class="note bad sql-text" role="alert">
          {error.message}
        </p>
      )}
    </>
  )
}
