/** Reads PostgreSQL's code and message from the errors of all drivers. */
const causesMax = 5

/** The error and those that it wraps. Drizzle and Prisma wrap the errors of their drivers. */
function chainOf(error: unknown): Record<string, unknown>[] {
  const chain: Record<string, unknown>[] = []
  for (let next = error; typeof next === "object" && next !== null && chain.length < causesMax;) {
    const each = next as Record<string, unknown>
    chain.push(each)
    next = each.cause ?? each.meta ?? each.driverAdapterError
  }
  return chain
}

/** PostgreSQL's code of an error. Empty: the error is not from the server. */
export const sqlStateOf = (error: unknown): string =>
  chainOf(error)
    .map(({ originalCode, severity, code }) => originalCode ?? (severity === undefined ? undefined : code))
    .findLast((code): code is string => typeof code === "string" && code.length === 5) ?? ""

/** The driver's own message. That of a wrapper can have the whole statement. */
export function reasonOf(error: unknown): string {
  const { message, code } = chainOf(error).findLast((each) => each.message || each.code) ?? {}
  const advice =
    sqlStateOf(error) === "42P01"
      ? ". Call createTables(), or run tablesSql or migrationSql({ schema }) as a migration"
      : ""
  return `${message || code || error}${advice}`
}
