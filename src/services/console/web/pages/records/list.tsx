/** The table of records, and the notes about records that were left out. */
import type { ComponentChildren } from "preact"
import type { Content, ShownRecord } from "../../../shared/records.js"
import { headersLine, spacedHex, visibleLine } from "../../../shared/shown-text.js"
import { bytesText, plural } from "../../kit/format.js"
import { Badge, Failed, Note, Time } from "../../kit/layout.js"
import { hrefWith, useLocation } from "../../kit/router.js"
import { type Column, Rows } from "../../kit/table.js"
import type { Found } from "./reading.js"
import { recordId } from "./view.js"

/** Null and empty look different from all data. */
interface ContentLineProps {
  readonly content: Content | null
  readonly visible?: (text: string) => string
}

export function ContentLine({ content, visible = visibleLine }: ContentLineProps) {
  if (content === null) return <Badge>null</Badge>
  const { form, text, isCut, error, binary } = content
  return (
    <>
      {error !== undefined && <Badge tone="warn">not decoded</Badge>}
      {text === "" ? <Badge>empty</Badge> : form === "hex" && <Badge>hex</Badge>}
      {binary === "integer" && <Badge>integer</Badge>}{" "}
      <bdi class="mono content">{(form === "hex" ? spacedHex(text) : visible(text)) + (isCut ? " …" : "")}</bdi>
    </>
  )
}

/** A text is shown without its quotes, unless it has escapes. */
const fieldColumn = (path: string, index: number): Column<ShownRecord> => ({
  title: `.${visibleLine(path)}`,
  value({ value }) {
    const json = value?.fields?.[index]
    return json ? visibleLine(json.replace(/^"([^"\\]+)"$/, "$1")) : null
  },
})

const columnsOf = (paths: readonly string[], openId: string | null): readonly Column<ShownRecord>[] => [
  {
    title: "Offset",
    isNumber: true,
    width: 7,
    show: (record) => (
      <a
        href={hrefWith({ record: recordId(record) })}
        aria-current={recordId(record) === openId || undefined}
        aria-label={`Offset ${record.offset} of partition ${record.partition}`}
      >
        {record.offset}
      </a>
    ),
  },
  { title: "Partition", isNumber: true, width: 6.25, isMinor: true, value: ({ partition }) => partition },
  { title: "Time", width: 13, isMinor: true, show: ({ timestamp }) => <Time ms={timestamp} /> },
  { title: "Key", width: 11, isMinor: true, show: ({ key }) => <ContentLine content={key} /> },
  ...paths.map(fieldColumn),
  { title: "Value", show: ({ value }) => <ContentLine content={value} /> },
  { title: "Headers", width: 10, isMinor: true, value: (record) => visibleLine(headersLine(record.headers)) },
  { title: "Size", isNumber: true, width: 5.5, isMinor: true, show: ({ bytes }) => bytesText(bytes) },
]

/** The panel of a record has them, and leaves little room. */
const inPanel = ["Partition", "Time", "Headers", "Size"]

/** A click anywhere in a row follows its link, unless it selects text. */
function openRow({ target }: Event): void {
  const cell = (target as Element).closest("td, a")
  if (cell?.tagName === "TD" && getSelection()?.isCollapsed) cell.parentElement!.querySelector("a")?.click()
}

interface ListProps {
  readonly found: Found
  readonly paths: readonly string[] | undefined
  readonly panel: ComponentChildren
}

export function RecordList({ found, paths = [], panel }: ListProps) {
  const { records, error, problems, failedRecords, firstFailure } = found
  const hasHeaders = records.some(({ headers }) => headers.length > 0)
  const openId = useLocation().query.get("record")
  const hidden = openId !== null ? inPanel : hasHeaders ? [] : ["Headers"]
  const columns = columnsOf(paths, openId).filter(({ title }) => !hidden.includes(title))
  return (
    <>
      {error && <Failed error={error} />}
      {problems.length > 0 && (
        <Note tone="warn">
          {problems.map((problem) => (
            <p key={problem}>{problem}</p>
          ))}
        </Note>
      )}
      {firstFailure !== null && (
        <Note tone="warn">
          The search has no result for {plural(failedRecords, "record")}. The first is in {visibleLine(firstFailure)}.
        </Note>
      )}
      <div class="record-split">
        {records.length > 0 && (
          // biome-ignore lint/a11y: the keyboard uses the link in each row
          <div class="record-list" onClick={openRow}>
            <Rows label="records" rows={records} columns={columns} keyOf={recordId} />
          </div>
        )}
        {panel}
      </div>
    </>
  )
}
