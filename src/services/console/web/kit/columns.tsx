/** Defines columns that several tables have. */
import { countText } from "./format.js"
import { href, type Params } from "./router.js"
import type { Column } from "./table.js"

export const numberColumn = <Row,>(
  title: string,
  value: (row: Row) => number | null,
  text = countText,
): Column<Row> => ({
  title,
  value,
  show: (row) => text(value(row)),
  isNumber: true,
})

export const minor = <Row,>(column: Column<Row>): Column<Row> => ({ ...column, isMinor: true })

export const topicColumn = (params: Params = {}): Column<{ readonly topic: string }> => ({
  title: "Topic",
  value: ({ topic }) => topic,
  show: ({ topic }) => <a href={href(["topics", topic], params)}>{topic}</a>,
})
