/** Buttons in the rows of a table, and their dialog. The parameter `row` has the key of the row. */
import type { ComponentChildren } from "preact"
import { useEffect } from "preact/hooks"
import { Action, useMayChange } from "../../kit/action.js"
import { setParams, useLocation } from "../../kit/router.js"

export interface RowButtonProps {
  readonly action: string
  readonly rowKey: string
  readonly text: string
  /** Names the row for screen readers. */
  readonly label: string
}

export function RowButton({ action, rowKey, text, label }: RowButtonProps) {
  const onClick = () => setParams({ action, row: rowKey })
  return useMayChange() ? (
    <button type="button" class="quiet" aria-haspopup="dialog" aria-label={`${text} ${label}`} onClick={onClick}>
      {text}
    </button>
  ) : null
}

export interface RowActionProps<Row> {
  readonly id: string
  readonly title: string
  readonly isAllowed: boolean
  readonly rows: readonly Row[]
  keyOf(row: Row): string
  children(row: Row): ComponentChildren
}

export function RowAction<Row>({ id, title, isAllowed, rows, keyOf, children }: RowActionProps<Row>) {
  const { query } = useLocation()
  const key = query.get("row")
  const isClosed = key !== null && !query.has("action")
  useEffect(() => {
    if (isClosed) setParams({ row: undefined })
  }, [isClosed])
  const row = key === null ? undefined : rows.find((each) => keyOf(each) === key)
  return row === undefined ? null : (
    <Action id={id} title={title} isAllowed={isAllowed} button="none">
      {children(row)}
    </Action>
  )
}
