/**
 * Keeps the sessions of browsers in memory, and reads and writes their cookie.
 *
 * A session has the credentials of its user, and the brokers verify them again for later calls. A restart of the server
 * ends all sessions.
 */
import { createHash } from "node:crypto"
import type { Env } from "../../core/env/env.js"
import type { MountedRequest } from "../../core/http/mount.js"

/** A session ends after this time without an action of its user. */
export const sessionIdleMs = 30 * 60_000
export const sessionMsMax = 12 * 3_600_000
/** Above this number, a login ends the session that is idle for the longest time. */
export const sessionsMax = 10_000

export interface StoredSession {
  /** Undefined: the user knows the password of the console. */
  readonly authorization: string | undefined
  readonly beganMs: number
  usedMs: number
}

const digestOf = (text: string): string => createHash("sha256").update(text).digest("base64")

/** Browsers do not separate cookies by port, so consoles on one host need different names. */
const cookieName = ({ header }: MountedRequest): string =>
  `ottla-console-${/:(\d+)$/.exec(header("origin") ?? "")?.[1] ?? "web"}`

function keyOf(request: MountedRequest): string {
  const start = `${cookieName(request)}=`
  const cookie = (request.header("cookie") ?? "").split(/;\s*/).find((each) => each.startsWith(start))
  return digestOf(cookie?.slice(start.length) ?? "")
}

/** Without a path, the browser sends the cookie only with calls, also if a proxy adds a prefix. */
function cookieOf(request: MountedRequest, value: string): string {
  const secure = request.header("origin")?.startsWith("https:") ? "; Secure" : ""
  return `${cookieName(request)}=${value}; HttpOnly; SameSite=Strict${secure}`
}

export class Sessions {
  /** By the digest of the id, in the order of their last use. */
  readonly #sessions = new Map<string, StoredSession>()

  constructor(private readonly env: Pick<Env, "clock" | "random">) {}

  /** Replaces the session of the request. Returns the header Set-Cookie. */
  begin(request: MountedRequest, authorization: string | undefined): string {
    this.end(request)
    if (this.#sessions.size >= sessionsMax) this.#sessions.delete(this.#sessions.keys().next().value!)
    const id = this.env.random.bytes(32).toString("base64url")
    const nowMs = this.env.clock.monotonicMs()
    this.#sessions.set(digestOf(id), { authorization, beganMs: nowMs, usedMs: nowMs })
    return cookieOf(request, id)
  }

  /** `isUse`: the user has caused the request. */
  find(request: MountedRequest, isUse: boolean): StoredSession | undefined {
    const nowMs = this.env.clock.monotonicMs()
    for (const [key, { usedMs }] of this.#sessions) {
      if (nowMs - usedMs <= sessionIdleMs) break
      this.#sessions.delete(key)
    }
    const key = keyOf(request)
    const session = this.#sessions.get(key)
    if (session === undefined || nowMs - session.beganMs > sessionMsMax) return undefined
    if (isUse) {
      session.usedMs = nowMs
      this.#sessions.delete(key)
      this.#sessions.set(key, session)
    }
    return session
  }

  /** Returns the header Set-Cookie. */
  end(request: MountedRequest): string {
    this.#sessions.delete(keyOf(request))
    return `${cookieOf(request, "")}; Max-Age=0`
  }
}
