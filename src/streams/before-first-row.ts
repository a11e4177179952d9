/** Names the choices of SQL for a record of a join that is older than the first row of its key. */

export const beforeFirstRowProperty = "ottla.before.first.row"
/** The first is the default. */
export const beforeFirstRowValues = ["fail", "first", "none"] as const
export type BeforeFirstRow = (typeof beforeFirstRowValues)[number]
