/** Shows indented JSON with colours, with buttons that fold its parts and that make a field a column of the list. */
import { useMemo, useState } from "preact/hooks"
import { visibleLine, visibleLines } from "../../../shared/shown-text.js"

/** A longer text is shown without buttons and colours. */
const linesMax = 3000

interface Line {
  readonly indent: string
  /** With its quotes and the colon. */
  readonly name: string
  readonly value: string
  readonly path: string
  /** For the first line of an object or an array: the index of its last line. */
  end?: number
}

function linesOf(texts: readonly string[]): Line[] {
  const open: { readonly line: Line; items: number }[] = []
  return texts.map((text, index) => {
    const [, indent = "", name = "", value = ""] = /^( *)("(?:[^"\\]|\\.){0,1000}": )?(.*)$/s.exec(text)!
    const outer = open.at(-1)
    if (/^[\]}]/.test(value)) {
      open.pop()!.line.end = index
      return { indent, name, value, path: "" }
    }
    const own = name === "" ? String(outer?.items ?? "") : (JSON.parse(name.slice(0, -2)) as string)
    const line: Line = { indent, name, value, path: outer?.line.path ? `${outer.line.path}.${own}` : own }
    if (outer !== undefined) outer.items++
    if (/[[{]$/.test(value)) open.push({ line, items: 0 })
    return line
  })
}

const classOf = (value: string): string | undefined =>
  value.startsWith('"') ? "json-text" : /^[-\w]/.test(value) ? "json-number" : undefined

const toggled = <T,>(all: readonly T[], one: T): T[] =>
  all.includes(one) ? all.filter((each) => each !== one) : [...all, one]

interface JsonViewProps {
  readonly text: string
  /** Undefined: its fields cannot be columns. */
  readonly columns: readonly string[] | undefined
  onColumns(columns: readonly string[]): void
}

/** The signs of the buttons come from the style sheet, so a selection has only the JSON. */
export function JsonView({ text, columns, onColumns }: JsonViewProps) {
  const [folded, setFolded] = useState<readonly string[]>([])
  const lines = useMemo(() => {
    const texts = text.split("\n", linesMax + 1)
    return texts.length > linesMax ? undefined : linesOf(texts)
  }, [text])
  if (lines === undefined) return <>{visibleLines(text)}</>
  const shown = []
  for (let index = 0; index < lines.length; index++) {
    const { indent, name, value, path, end } = lines[index]!
    const isFolded = end !== undefined && folded.includes(path)
    const canFold = end !== undefined && path !== ""
    const canBeColumn = columns !== undefined && !canFold && path !== "" && !path.includes(",")
    shown.push(
      <span key={index} class="json-line">
        {canFold && (
          <button
            type="button"
            aria-label={`Fold ${path}`}
            aria-expanded={!isFolded}
            onClick={() => setFolded(toggled(folded, path))}
          />
        )}
        {canBeColumn && (
          <button
            type="button"
            title={`Column ${path}`}
            aria-label={`Column ${path}`}
            aria-pressed={columns.includes(path)}
            onClick={() => onColumns(toggled(columns, path))}
          />
        )}
        {indent + visibleLine(name)}
        <span class={classOf(value)}>{visibleLine(isFolded ? `${value} … ${lines[end]!.value}` : value)}</span>
      </span>,
    )
    if (isFolded) index = end
  }
  return <>{shown}</>
}
