/** Finds the columns of a result whose numbers are times. It imports nothing, because the console's web app uses it. */

/** A join puts the name of the source before these names. */
const pseudoTime = /(?:^|_)(?:ROWTIME|WINDOWSTART|WINDOWEND)$/

/** Its numbers are milliseconds since 1970. `type` is written as in SQL. */
export const isTimeColumn = (name: string, type: string): boolean =>
  type.startsWith("TIMESTAMP") || (type === "BIGINT" && pseudoTime.test(name))
