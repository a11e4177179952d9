import assert from "node:assert/strict"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type TestContext, test } from "node:test"
import type { Env } from "../../env/env.js"
import { createNodeEnv } from "../../env/node/index.js"
import { CertificateStore } from "./certificate-store.js"
import { createAuthority, dayMs, expiryMs, issueCertificate } from "./issue-certificates.js"

const request = { name: "node", hosts: ["a", "b"], nowMs: Date.UTC(2030, 0), days: 365 }
const authority = await createAuthority({ ...request, name: "ca" })
const options = { name: "listener SSL", needsKey: true }

async function pem(changes: Partial<typeof request> = {}): Promise<string> {
  const { key, cert } = await issueCertificate(authority, { ...request, ...changes })
  return key + cert
}

async function open(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "ottla-store-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const path = join(folder, "node.pem")
  writeFileSync(path, await pem())
  const settings: Record<string, string> = { "ssl.keystore.location": path }
  const lines: string[] = []
  let { nowMs } = request
  let due = (): void => {}
  let scheduled = (): void => {}
  const env: Env = {
    ...createNodeEnv(),
    clock: { wallMs: () => nowMs, monotonicMs: () => 0 },
    log: { log: (level, message, fields) => void lines.push(`${level} ${message} ${fields?.reason}`) },
    timers: {
      soon() {},
      after(_, run) {
        due = run
        scheduled()
        return { cancel() {} }
      },
    },
  }
  const store = await CertificateStore.open(env, (name) => settings[name], options)
  /** Runs the store's timer, and returns what it has logged. */
  const check = async (daysLater = 0): Promise<string> => {
    nowMs += daysLater * dayMs
    await new Promise<void>((resolve) => {
      scheduled = resolve
      due()
    })
    return lines.splice(0).join("\n")
  }
  return { store, path, settings, check }
}

test("changed files and settings are used without a call", async (t) => {
  const { store, path, settings, check } = await open(t)
  const changed = t.mock.fn()
  store.onChange(changed)
  assert.equal(await check(), "")
  writeFileSync(path, await pem({ days: 400, hosts: ["a", "b", "c"] }))
  await check()
  assert.equal(store.expiresMs, expiryMs(request.nowMs, 400))
  settings["ssl.truststore.certificates"] = authority.cert
  await check()
  assert.deepEqual([store.material.ca, changed.mock.callCount()], [[authority.cert], 2])
})

test("a bad file is logged once, and the previous certificate stays", async (t) => {
  const { store, path, settings, check } = await open(t)
  const { context } = store
  const files = [
    [(await pem()).slice(0, 400), /incomplete/],
    [undefined, /does not exist/],
    [await pem({ nowMs: 0 }), /has expired/],
    [await pem({ hosts: ["a"] }), /DNS:b.*ssl.allow.san.changes/],
    [await pem({ name: "other" }), /CN=other.*ssl.allow.dn.changes/],
  ] as const
  for (const [content, reason] of files) {
    if (content === undefined) rmSync(path)
    else writeFileSync(path, content)
    assert.match(await check(), reason)
    assert.equal(await check(), "")
    assert.equal(store.context, context)
  }
  settings["ssl.allow.dn.changes"] = "true"
  await check()
  assert.notEqual(store.context, context)
})

test("a certificate for the future is used when it becomes valid", async (t) => {
  const { path, check } = await open(t)
  writeFileSync(path, await pem({ nowMs: request.nowMs + dayMs }))
  assert.match(await check(), /not valid before/)
  assert.match(await check(1), /^info/)
})

test("the log warns daily in the last fifth of a certificate", async (t) => {
  const { check } = await open(t)
  assert.equal(await check(291), "")
  assert.match(await check(2), /^warn .*expires soon/)
  assert.equal(await check(0.5), "")
  assert.match(await check(73), /^error .*has expired/)
})

test("a listener without a key does not start", async () => {
  await assert.rejects(
    CertificateStore.open(createNodeEnv(), () => undefined, options),
    /SecuritySettingError: listener SSL: .*ssl.keystore.location/,
  )
})
