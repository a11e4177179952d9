/** Shows two versions of a subject side by side. Changed lines have a sign as well as a colour. */
import { useMemo } from "preact/hooks"
import { markedLines } from "../../../../../core/base/line-diff.js"
import type { SchemaContent } from "../../../shared/schemas.js"
import { useCall } from "../../kit/api.js"
import { Checkbox, Select } from "../../kit/fields.js"
import { countText, plural } from "../../kit/format.js"
import { Empty, Loaded, Note } from "../../kit/layout.js"
import { useParam } from "../../kit/router.js"
import "./schemas.css"

/** Unchanged lines that are shown before and after a change. */
const contextLines = 6
const shownRowsMax = 5000

interface Row {
  old?: string
  next?: string
  readonly isChanged: boolean
}

export const referenceLine = ({ name, subject, version }: SchemaContent["references"][number]): string =>
  `${name}=${subject}@${version}`

const linesOf = ({ references, text }: SchemaContent): string[] =>
  references.map((each) => `reference ${referenceLine(each)}`).concat(text.split("\n"))

/** Added lines are placed beside the removed lines before them. */
function rowsOf(from: SchemaContent, to: SchemaContent): Row[] {
  const rows: Row[] = []
  let free = 0
  for (const line of markedLines(linesOf(from), linesOf(to))) {
    const text = line.slice(1)
    if (line[0] === " ") free = rows.push({ old: text, next: text, isChanged: false })
    else if (line[0] === "-") rows.push({ old: text, isChanged: true })
    else (rows[free++] ??= { isChanged: true }).next = text
  }
  return rows
}

/** A number stands for this many unchanged lines. */
function shortened(rows: readonly Row[]): (Row | number)[] {
  const shown: (Row | number)[] = []
  for (const [index, row] of rows.entries()) {
    const near = rows.slice(Math.max(0, index - contextLines), index + contextLines + 1)
    if (near.some(({ isChanged }) => isChanged)) shown.push(row)
    else shown.push(typeof shown.at(-1) === "number" ? (shown.pop() as number) + 1 : 1)
  }
  return shown
}

function Line({ row }: { readonly row: Row | number }) {
  if (typeof row === "number")
    return (
      <tr>
        <td colSpan={2} class="muted">
          {plural(row, "unchanged line")}
        </td>
      </tr>
    )
  const { old, next, isChanged } = row
  const [isRemoved, isAdded] = [isChanged && old !== undefined, isChanged && next !== undefined]
  return (
    <tr>
      <td class={isRemoved ? "bad" : undefined}>{isRemoved ? <del>− {old}</del> : `  ${old ?? ""}`}</td>
      <td class={isAdded ? "good" : undefined}>{isAdded ? <ins>+ {next}</ins> : `  ${next ?? ""}`}</td>
    </tr>
  )
}

type Side = SchemaContent & { readonly version: number }

function Sides({ from, to, isWhole }: { readonly from: Side; readonly to: Side; readonly isWhole: boolean }) {
  const all = useMemo(() => rowsOf(from, to), [from, to])
  const rows = isWhole ? all : shortened(all)
  const count = (side: "old" | "next") => all.filter((row) => row.isChanged && row[side] !== undefined).length
  if (!all.some(({ isChanged }) => isChanged)) return <Note>The texts of the two versions do not differ.</Note>
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys scroll an element only if it has the focus */}
      <section class="rows difference" aria-label="Difference" tabIndex={0}>
        <table style={{ minWidth: "36rem" }}>
          <thead>
            <tr>
              <th scope="col">
                Version {from.version}: {plural(count("old"), "line")} removed (−)
              </th>
              <th scope="col">
                Version {to.version}: {plural(count("next"), "line")} added (+)
              </th>
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, shownRowsMax).map((row, index) => (
              <Line key={index} row={row} />
            ))}
          </tbody>
        </table>
      </section>
      {rows.length > shownRowsMax && (
        <Note>Only the first {countText(shownRowsMax)} lines are shown. The command ottla schema diff shows all.</Note>
      )}
    </>
  )
}

export function Difference({ subject, versions }: { readonly subject: string; readonly versions: readonly number[] }) {
  const options = versions.map(String).reverse()
  const [from, setFrom] = useParam("from", options[1])
  const [to, setTo] = useParam("to", options[0])
  const [whole, setWhole] = useParam("whole")
  const hasTwo = versions.length > 1
  const old = useCall("schemas.version", hasTwo ? { subject, version: Number(from) } : undefined)
  const next = useCall("schemas.version", hasTwo ? { subject, version: Number(to) } : undefined)
  if (!hasTwo) return <Empty title="The subject has only one version">Register another one to compare them.</Empty>
  return (
    <>
      <div class="row fields">
        <Select label="Old version" value={from} onChange={setFrom} options={options} />
        <Select label="New version" value={to} onChange={setTo} options={options} />
        <Checkbox label="All lines" value={whole !== ""} onChange={(is) => setWhole(is ? "1" : "")} />
      </div>
      <Loaded result={old}>
        {(first) => (
          <Loaded result={next}>{(second) => <Sides from={first} to={second} isWhole={whole !== ""} />}</Loaded>
        )}
      </Loaded>
    </>
  )
}
