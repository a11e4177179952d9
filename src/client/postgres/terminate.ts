/**
 * Ends transactions of `once` from another connection.
 *
 * A transaction is named by its process and its start, because PgBouncer gives the same process to other programs.
 */
import { murmur2 } from "../../core/base/murmur2.js"
import type { Admin } from "../admin/admin.js"
import type { Call } from "../handlers/call.js"
import { type Database, rowsOf } from "./database.js"
import type { Names } from "./tables.js"

export const ownTransactionSql = "pg_backend_pid() || ' ' || extract(epoch FROM now())"
const transactionSql = "pid || ' ' || extract(epoch FROM xact_start)"

/** Another program can use the same number for a lock, but does not write to Ottla's table too. */
const holdersSql = (lock: string): string => `WITH own AS (
    SELECT * FROM pg_locks WHERE granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
  SELECT DISTINCT ${transactionSql} AS transaction, objid::text AS member FROM pg_stat_activity JOIN own USING (pid)
  WHERE xact_start < now() AND locktype = 'advisory' AND ${lock}
    AND pid IN (SELECT pid FROM own WHERE relation = to_regclass($1::text) AND mode = 'RowExclusiveLock')`

const ofRecordSql = holdersSql(
  "objsubid = 1 AND (classid::bigint << 32 | objid::bigint) IN (hashtextextended($2::text, 0), hashtextextended($3::text, 0))",
)
const ofGroupSql = holdersSql("objsubid = 2 AND classid::text = $2::text")

const numberOf = (text: string): string => `${murmur2(Buffer.from(text)) >>> 1}`

/** The numbers of a shared lock that shows whose transaction it is. The topic's id tells clusters apart. */
export const memberLock = ({ run, topicId }: Call): [group: string, member: string] => [
  numberOf(`${topicId} ${run.group}`),
  numberOf(run.memberId()),
]

/** "cancel" ends only a running statement. False: the transaction had ended before. Errors: those of the driver. */
export async function terminate(
  database: Database<unknown>,
  transaction: string,
  how: "terminate" | "cancel" = "terminate",
): Promise<boolean> {
  const text = `SELECT pg_${how}_backend(pid)::text FROM pg_stat_activity
    WHERE ${transactionSql} = $1::text AND pid <> pg_backend_pid()`
  return (await rowsOf(database, text, [transaction])).length > 0
}

/**
 * Ends the transactions that have these locks, and returns whether there were any. They are found before the brokers
 * confirm that the call still has its record, so none is of a newer attempt.
 * Errors: those of the driver and the brokers.
 */
export async function terminateEarlier(
  database: Database<unknown>,
  { handled }: Names,
  locks: readonly [string, string],
  call: Call,
): Promise<boolean> {
  const holders = await rowsOf<{ transaction: string }>(database, ofRecordSql, [handled, ...locks])
  if (holders.length === 0 || !(await call.isConfirmed()) || call.aborter.signal.aborted) return false
  for (const { transaction } of holders) await terminate(database, transaction)
  return true
}

/**
 * Ends the transactions of members that the group has removed. If all handlers wait for their rows, no new attempt
 * could start and end them. Errors: those of the driver and the brokers.
 */
export async function terminateRemoved(
  database: Database<unknown>,
  { handled }: Names,
  call: Call,
  admin: Admin,
): Promise<void> {
  const [group, own] = memberLock(call)
  const holders = await rowsOf<{ transaction: string; member: string }>(database, ofGroupSql, [handled, group])
  if (holders.every(({ member }) => member === own)) return
  const found = (await admin.describeGroups([call.run.group]))[0]!
  if (found.error !== undefined) throw found.error
  const members = new Set(found.members.map(({ memberId }) => numberOf(memberId)))
  if (!members.has(own)) return
  for (const { transaction, member } of holders) if (!members.has(member)) await terminate(database, transaction)
}
