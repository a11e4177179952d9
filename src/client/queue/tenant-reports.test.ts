import assert from "node:assert/strict"
import { test } from "node:test"
import { reportMs, TenantReports } from "./tenant-reports.js"

const ready = (tenantId: number, running: number) => ({ tenantId, running, isReady: true, priority: 0 })

function site() {
  const [a, b] = [0, 1].map(() => ({
    asked: undefined as number | undefined,
    canFetch(): boolean {
      return this.asked === undefined
    },
    askForReport(): void {
      this.asked = 0
    },
  }))
  const [reports, sessions] = [new TenantReports(), [a!, b!]]
  const respond = (session: typeof a, tenantId: number, nowMs: number): void => {
    session!.asked = undefined
    reports.set(session!, [ready(tenantId, 1)], [], nowMs)
  }
  return { a: a!, b: b!, reports, sessions, respond }
}

test("a broker gets the reports of the others, without the jobs that have ended and with those that are asked for", () => {
  const { a, b, reports, sessions } = site()
  const held = [1, 1, 2].map((tenantId) => ({ tenantId, isSettled: false }))
  reports.set(a, [ready(1, 5), ready(2, 1)], held, 0)
  reports.set(b, [ready(3, 1)], [], 0)
  held[0]!.isSettled = true
  assert.deepEqual(reports.forFetchOf(b, sessions, 0), [ready(1, 4), ready(2, 1)])
  a.asked = 3
  assert.deepEqual(reports.forFetchOf(b, sessions, 0), [ready(1, 6), ready(2, 2)])
  assert.deepEqual(reports.forFetchOf(b, sessions, reportMs.valid + 1), [])
})

test("places wait for new reports, and sooner if tenants compete", () => {
  for (const [otherTenant, freshMs] of [
    [1, reportMs.fresh],
    [2, reportMs.freshInContest],
  ] as const) {
    const { a, b, reports, sessions, respond } = site()
    respond(a, 1, 0)
    respond(b, otherTenant, 0)
    assert.equal(reports.renew(sessions, freshMs), 0)
    assert.equal(reports.renew(sessions, freshMs + 1), freshMs + 1 + reportMs.awaited)
    respond(a, 1, freshMs + 2)
    respond(b, otherTenant, freshMs + 15)
    assert.equal(reports.renew(sessions, freshMs + 15), 0)
  }
})

test("a slow broker delays the places once", () => {
  const { a, b, reports, sessions, respond } = site()
  respond(a, 1, 0)
  const waits = [1000, 2000].map((nowMs) => {
    reports.renew(sessions, nowMs)
    respond(a, 1, nowMs + 1)
    const untilMs = reports.renew(sessions, nowMs + 1)
    assert.equal(reports.renew(sessions, nowMs + reportMs.awaited), 0)
    respond(b, 1, nowMs + 100)
    return untilMs
  })
  assert.deepEqual(waits, [1000 + reportMs.awaited, 0])
})
