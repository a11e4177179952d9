/**
 * Lets a `tx` refuse statements after the end of its transaction.
 *
 * They would be committed one by one, or with the next transaction on the same connection.
 */
import { ConfigError } from "../errors.js"
import type { Queryable } from "./database.js"

export const transactionEnded = (): ConfigError =>
  new ConfigError("tx: the transaction is not open any more. Await each statement and each send before its end")

/** PGlite has all three. */
const statementMethods: ReadonlySet<unknown> = new Set(["query", "exec", "sql"])

type Method = (...parts: unknown[]) => unknown

/** `pg` also takes a callback, or an object such as a cursor. */
function refuse(parts: readonly unknown[]): unknown {
  const callback = parts.at(-1)
  if ("submit" in Object(parts[0])) throw transactionEnded()
  const refusal = Promise.reject(transactionEnded())
  return typeof callback === "function" ? refusal.catch(callback as Method) : refusal
}

async function nested(view: Queryable, work: Method): Promise<unknown> {
  await view.query("begin")
  let end = "rollback"
  try {
    const result = await work(view)
    end = "commit"
    return result
  } finally {
    await view.query(end)
  }
}

/** Returns a view of a connection for one transaction. `rewrite` can replace the text of a statement. */
export function guarded(
  connection: object,
  isEnded: () => boolean,
  rewrite?: (text: string) => string | undefined,
): object {
  return new Proxy(connection, {
    get(target, name, view: Queryable): unknown {
      const value = Reflect.get(target, name)
      // Kysely releases its connection after each statement.
      if (name === "release") return () => {}
      // Drizzle takes a transaction of PGlite for the database.
      if (name === "transaction" && rewrite !== undefined) return (work: Method) => nested(view, work)
      if (!statementMethods.has(name) || typeof value !== "function") return value
      return (...parts: unknown[]): unknown => {
        if (isEnded()) return refuse(parts)
        const text = rewrite?.(String(Object(parts[0]).text ?? parts[0]))
        return (value as Method).apply(target, text === undefined ? parts : [text, ...parts.slice(1)])
      }
    },
  })
}

/**
 * Turns the transactions of a library into savepoints. The library does not know that its connection is in a
 * transaction, and would commit a part of it.
 */
export function savepoints(): (text: string) => string | undefined {
  const open: string[] = []
  let count = 0
  return (text) => {
    if (/^(begin|start transaction)\b.*isolation level (repeatable|serializable)/i.test(text))
      throw new ConfigError("tx: a transaction inside another one cannot have its own isolation level")
    if (/^(begin|start transaction)\b[a-z ,]*$/i.test(text)) {
      open.push(`ottla_${++count}`)
      return `SAVEPOINT ${open.at(-1)}`
    }
    if (!/^(commit|rollback)$/i.test(text)) return undefined
    if (open.length === 0) throw new ConfigError(`tx: ${text} has no transaction of its own to end`)
    return `${/^c/i.test(text) ? "RELEASE" : "ROLLBACK TO"} ${open.pop()}`
  }
}

/** Returns a view of a transaction of postgres.js, and of its savepoints. Its version 3 accepts late statements. */
export function guardedFunction(sql: Method, isEnded: () => boolean): Method {
  const checked = (method: Method, parts: unknown[]): unknown => {
    if (isEnded()) throw transactionEnded()
    return method.apply(sql, parts)
  }
  const inner = (part: unknown): unknown =>
    typeof part === "function" ? (own: Method) => part(guardedFunction(own, isEnded)) : part
  return new Proxy(sql, {
    apply: (_, __, parts) => checked(sql, parts),
    get(_, name): unknown {
      const value = Reflect.get(sql, name)
      if (name === "savepoint") return (...parts: unknown[]) => checked(value, parts.map(inner))
      return name === "unsafe" || name === "file" ? (...parts: unknown[]) => checked(value, parts) : value
    },
  })
}

/** Drizzle's own transactions accept late statements. Its savepoints and queries take the session from `tx`. */
export function guardIfDrizzle(tx: object, isEnded: () => boolean): void {
  if (!/Transaction$/.test(Reflect.get(Object(tx.constructor), Symbol.for("drizzle:entityKind")))) return
  const session = Reflect.get(tx, "session")
  const prepareQuery = (query: { readonly sql: string }, ...more: unknown[]): unknown => {
    if (isEnded() && !/^(commit|rollback)$/i.test(query.sql)) throw transactionEnded()
    return session.prepareQuery(query, ...more)
  }
  Reflect.set(tx, "session", Object.assign(Object.create(session ?? null), { prepareQuery }))
}
