/**
 * Tables for any number of rows. Only the visible rows are in the document, so all rows have one line and one height.
 *
 * `Table` adds a filter, sorting and export to `Rows`, and keeps the filter and the order in the address.
 */
import { type ComponentChildren, isValidElement, toChildArray } from "preact"
import { useEffect, useMemo, useState } from "preact/hooks"
import { type Cell, csvOf } from "../../shared/csv.js"
import type { AllPages, AllRows } from "./all-pages.js"
import { download } from "./download.js"
import { countText, plural, timeText } from "./format.js"
import { Failed, Note, Time } from "./layout.js"
import { useParam } from "./router.js"

export interface Column<Row> {
  readonly title: string
  /** For the filter, the order and the export. Undefined: the column has only buttons. */
  value?(row: Row): Cell
  /** Default: the value as text. */
  show?(row: Row): ComponentChildren
  /** In rem. Default: 8 for numbers; other columns share the rest. */
  readonly width?: number
  readonly isNumber?: boolean
  /** It is not shown on a narrow screen. */
  readonly isMinor?: boolean
  /** Its cells can have several lines. All rows are then in the document, so use it only for short tables. */
  readonly wraps?: boolean
}

export interface RowsProps<Row> {
  /** For screen readers, and the name of exported files. */
  readonly label: string
  readonly rows: readonly Row[]
  readonly columns: readonly Column<Row>[]
  keyOf(row: Row): string | number
}

/** As in `style.css`. */
const rowRem = 2.25
const heightShare = 0.72

const flexibleRemMin = { wide: 12, narrow: 7 } as const
/** Rows above and below the visible ones. The Tab key moves into them, which scrolls the table. */
const extraRows = 10
/** Up to this number, all rows are in the document, so the search of the browser finds them. */
const plainRowsMax = 60

const widthOf = <Row,>({ width, isNumber }: Column<Row>): number | undefined =>
  width ?? (isNumber ? (narrowScreen.matches ? 6 : 8) : undefined)

interface Order {
  readonly title: string
  readonly isDescending: boolean
  sortBy(title: string): void
}

/** As in `style.css`. */
const narrowScreen = matchMedia("(max-width: 50rem)")

export function useIsNarrow(): boolean {
  const [isNarrow, setNarrow] = useState(narrowScreen.matches)
  useEffect(() => {
    const changed = () => setNarrow(narrowScreen.matches)
    narrowScreen.addEventListener("change", changed)
    return () => narrowScreen.removeEventListener("change", changed)
  }, [])
  return isNarrow
}

export function Rows<Row>({ label, rows, columns: all, keyOf, order }: RowsProps<Row> & { readonly order?: Order }) {
  const isNarrow = useIsNarrow()
  const columns = isNarrow ? all.filter(({ isMinor }) => !isMinor) : all
  const rowPx = useMemo(() => rowRem * Number.parseFloat(getComputedStyle(document.documentElement).fontSize), [])
  const [block, setBlock] = useState(0)
  const isPlain = rows.length <= plainRowsMax || columns.some(({ wraps }) => wraps)
  const count = isPlain ? rows.length : Math.ceil((innerHeight * heightShare) / rowPx) + 2 * extraRows
  const first = Math.max(0, Math.min((block - 1) * extraRows, rows.length - count))
  const shown = rows.slice(first, first + count)
  const widthRem = columns.reduce(
    (sum, column) => sum + (widthOf(column) ?? flexibleRemMin[isNarrow ? "narrow" : "wide"]),
    0,
  )
  const onScroll = ({ currentTarget }: { readonly currentTarget: HTMLElement }) =>
    setBlock(Math.floor(currentTarget.scrollTop / rowPx / extraRows))
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys scroll an element only if it has the focus
    <section class="rows" aria-label={`${label}, table`} tabIndex={0} onScroll={onScroll}>
      <table aria-label={label} aria-rowcount={rows.length + 1} style={{ minWidth: `${widthRem}rem` }}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <Head key={column.title} column={column} order={order} />
            ))}
          </tr>
        </thead>
        <tbody>
          <Gap rows={first} />
          {shown.map((row, index) => (
            <tr key={keyOf(row)} aria-rowindex={first + index + 2}>
              {columns.map((column) => (
                <Data key={column.title} column={column} row={row} />
              ))}
            </tr>
          ))}
          <Gap rows={rows.length - first - shown.length} />
        </tbody>
      </table>
    </section>
  )
}

function Gap({ rows }: { readonly rows: number }) {
  // biome-ignore lint/a11y/noAriaHiddenOnFocusable: a row cannot have the focus
  return rows > 0 ? <tr aria-hidden="true" style={{ height: `${rows * rowRem}rem` }} /> : null
}

function Head<Row>({ column, order }: { readonly column: Column<Row>; readonly order: Order | undefined }) {
  const { title, value, isNumber } = column
  const sort = order?.title !== title ? undefined : order.isDescending ? "descending" : "ascending"
  const width = widthOf(column)
  return (
    <th scope="col" class={isNumber ? "number" : undefined} aria-sort={sort} style={{ width: width && `${width}rem` }}>
      {order && value ? (
        <button type="button" onClick={() => order.sortBy(title)}>
          {title}
        </button>
      ) : (
        title
      )}
    </th>
  )
}

/** Longer text is cut: a cell shows only its start, and the browser would lay out all of it. */
const cellLengthMax = 500

function Data<Row>({
  column: { value, show, isNumber, wraps },
  row,
}: {
  readonly column: Column<Row>
  readonly row: Row
}) {
  const cell = value?.(row) ?? null
  const text = cell === null ? "–" : String(cell).slice(0, cellLengthMax)
  return (
    <td class={isNumber ? "number" : wraps ? "wraps" : undefined} title={typeof cell === "string" ? text : undefined}>
      {show ? show(row) : text}
    </td>
  )
}

export interface TableProps<Row> extends RowsProps<Row> {
  /** The start of the names of its parameters. Only a page with several tables needs it. */
  readonly id?: string
  /** The title of a column, with `-` before it for descending order. Default: the order of `rows`. */
  readonly sort?: string
  /** Replaces the table if there are no rows. */
  readonly empty: ComponentChildren
  /** Further controls beside the filter. They are also shown without rows. */
  readonly tools?: ComponentChildren
  /** If `rows` is one page of a longer list. The filter, the order and the export then use all pages. */
  readonly pages?: AllPages<Row>
}

const collator = new Intl.Collator("en", { numeric: true })

/** Unknown values are the smallest. */
function compare(a: Cell, b: Cell): number {
  if (a === null || b === null) return Number(a !== null) - Number(b !== null)
  return typeof a === "string" ? collator.compare(a, String(b)) : Number(a) - Number(b)
}

/** The text of a cell, without what other components than `Time` add. */
function shownText(content: ComponentChildren): string {
  return toChildArray(content)
    .map((child) => {
      if (!isValidElement(child)) return String(child)
      return child.type === Time
        ? timeText((child.props as { ms?: number | null }).ms)
        : shownText(child.props.children)
    })
    .join("")
}

/** The filter finds a value, such as 1200, and also what the cell shows, such as 1.2 kB. */
const searchedText = <Row,>(columns: readonly Column<Row>[], row: Row): string =>
  columns
    .map(({ value, show }) => (value ? `${value(row) ?? ""}\n${shownText(show?.(row))}` : ""))
    .join("\n")
    .toLowerCase()

/** A cell that shows a time has it in the form of ISO 8601. */
function exportedCell<Row>({ value, show }: Column<Row>, row: Row): Cell {
  const [cell, shown] = [value!(row), show?.(row)]
  return typeof cell === "number" && isValidElement(shown) && shown.type === Time ? new Date(cell).toJSON() : cell
}

function PagesNote({ all: { rows, state, error } }: { readonly all: AllRows<unknown> }) {
  if (state === "complete") return null
  if (state === "reading") return <p class="muted">Reading all pages: {plural(rows.length, "row")} …</p>
  return (
    <>
      <Note tone="warn">The filter, the order and the export have only the first {plural(rows.length, "row")}.</Note>
      {error && <Failed error={error} />}
    </>
  )
}

/** Define `columns` outside the component or with `useMemo`: new columns or rows are filtered and sorted again. */
export function Table<Row>({ id, sort: initialSort, empty, tools, pages, ...props }: TableProps<Row>) {
  const { label, columns } = props
  const all = pages?.shown?.rows ?? props.rows
  const hasRows = all.length + props.rows.length > 0
  const prefix = id === undefined ? "" : `${id}.`
  const [filter, setFilter] = useParam(`${prefix}q`)
  const [sort, setSort] = useParam(`${prefix}sort`, initialSort)
  const [title, isDescending] = [sort.replace(/^-/, ""), sort.startsWith("-")]
  const texts = useMemo(() => new Map<Row, string>(), [all, columns])
  const chosen = (some: readonly Row[]): readonly Row[] => {
    const words = filter.toLowerCase().split(/\s+/).filter(Boolean)
    const matches = (row: Row) => {
      const text = texts.get(row) ?? texts.set(row, searchedText(columns, row)).get(row)!
      return words.every((word) => text.includes(word))
    }
    const found = words.length === 0 ? some : some.filter(matches)
    const value = columns.find((column) => column.title === title)?.value
    return value ? found.toSorted((a, b) => compare(value(a), value(b)) * (isDescending ? -1 : 1)) : found
  }
  const rows = useMemo(() => chosen(all), [all, columns, filter, title, isDescending])
  const sortBy = (next: string) => {
    const isNumber = columns.find((column) => column.title === next)?.isNumber === true
    setSort((next === title ? !isDescending : isNumber) ? `-${next}` : next)
  }
  const exported = columns.filter(({ value }) => value)
  const cellsOf = (row: Row) => exported.map((each) => exportedCell(each, row))
  const lineOf = (row: Row) =>
    JSON.stringify(Object.fromEntries(exported.map((each) => [each.title, exportedCell(each, row)])))
  const exports = {
    CSV: (name: string, some: readonly Row[]) =>
      download(`${name}.csv`, [csvOf([exported.map((each) => each.title), ...some.map(cellsOf)])]),
    "JSON lines": (name: string, some: readonly Row[]) =>
      download(
        `${name}.jsonl`,
        some.map((row) => `${lineOf(row)}\n`),
      ),
  }
  const save = async (write: (typeof exports)["CSV"]): Promise<void> => {
    if (pages === undefined) return write(label, rows)
    const read = await pages.read()
    if (read === undefined || read.state === "failed") return
    write(read.state === "complete" ? label : `${label}-incomplete`, chosen(read.rows))
  }
  return (
    <div class="stack tight">
      <div class="row">
        {hasRows && (
          <input
            type="search"
            aria-label={`Filter ${label}`}
            placeholder="Filter"
            value={filter}
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
        )}
        {tools}
        {hasRows && (
          <div class="row end">
            <span class="muted" aria-live={filter === "" ? "off" : "polite"}>
              {rows.length < all.length && `${countText(rows.length)} of `}
              {countText(all.length)} {all.length === 1 ? "row" : "rows"}
            </span>
            {Object.entries(exports).map(([form, write]) => (
              <button
                key={form}
                type="button"
                class="quiet"
                aria-label={`Export ${label} as ${form}`}
                onClick={() => save(write)}
              >
                {form}
              </button>
            ))}
          </div>
        )}
      </div>
      {pages?.last && <PagesNote all={pages.last} />}
      {hasRows ? <Rows {...props} rows={rows} order={{ title, isDescending, sortBy }} /> : empty}
    </div>
  )
}
