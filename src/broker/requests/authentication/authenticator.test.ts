import assert from "node:assert/strict"
import { test } from "node:test"
import type { Connection, Env } from "../../../core/env/env.js"
import type { TlsContext } from "../../../core/env/tls.js"
import type { Audit } from "../../../core/security/audit.js"
import { Authenticator, handshakeTimeoutMs, type ListenerRules } from "./authenticator.js"

test("a handshake waits in the queue of its listener, and its time limit stops meanwhile", async () => {
  let nowMs = 0
  const limitsMs = new Set<number>()
  const waiting = new Map<string, () => void>()
  const after = (delayMs: number) => {
    limitsMs.add(delayMs)
    return { cancel: () => limitsMs.delete(delayMs) }
  }
  const longWork = { mustPause: () => true, later: (run: () => void, kind: string) => waiting.set(kind, run) }
  const env = { clock: { monotonicMs: () => nowMs }, timers: { after }, longWork } as unknown as Env
  let turned: Promise<void> | undefined
  const accept: TlsContext["accept"] = (_connection, _clientAuth, turn) => {
    nowMs += 1000
    turned = turn!()
    return new Promise(() => {})
  }
  const rules = { handshakeKind: "cluster", tls: { context: () => ({ accept }) } } as unknown as ListenerRules
  const authenticator = new Authenticator(env, new Map([["A", rules]]), {} as Audit, { accepted: 0, refused: 0 })
  void authenticator.encrypt({} as Connection, "A")
  assert.equal(limitsMs.size, 0)
  nowMs += 2 * handshakeTimeoutMs
  waiting.get("cluster")!()
  await turned
  assert.deepEqual([...limitsMs], [handshakeTimeoutMs - 1000])
})
