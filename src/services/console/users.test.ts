import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../core/env/env.js"
import type { MountedRequest } from "../../core/http/mount.js"
import { Problem } from "../../core/http/problem.js"
import { parseCredentials } from "../gateway/callers/credentials.js"
import type { ConsoleOptions } from "./options.js"
import { Users } from "./users.js"

const env = { clock: { monotonicMs: () => 0 }, random: { bytes: Buffer.alloc } } as unknown as Env

const requestWith = (cookie = "", address = "10.0.0.1") =>
  ({ address, header: (name: string) => (name === "cookie" ? cookie.split(";")[0] : undefined) }) as MountedRequest

/** `status` is that of the next refusal. */
function usersOf(brokers: { status?: number }) {
  const admit = async ({ authorization = "" }) => {
    if (brokers.status) throw new Problem({ status: brokers.status, slug: "refused", title: "", detail: "" })
    return { name: parseCredentials(authorization)?.user, release() {} }
  }
  return new Users(env, { methods: ["user"], admit } as unknown as ConsoleOptions)
}

test("a login that the brokers have refused stays ended, and one that they could not check continues", async () => {
  const brokers: { status?: number } = {}
  const users = usersOf(brokers)
  const cookie = await users.logIn(requestWith(), { method: "user", user: "bob", password: "p" })
  const failOnce = async (status: number, address?: string) => {
    brokers.status = status
    await assert.rejects(users.admit(requestWith(cookie, address)), { status })
    brokers.status = 0
  }
  await failOnce(503)
  await failOnce(401, "")
  assert.equal((await users.admit(requestWith(cookie))).name, "bob")
  await failOnce(401)
  await assert.rejects(users.admit(requestWith(cookie)), { status: 401 })
})

test("a colon can be in the name of a user and in a password", async () => {
  const users = usersOf({})
  for (const [user, password] of [
    ["team:billing", "p"],
    ["team", "billing:p"],
  ] as const) {
    const cookie = await users.logIn(requestWith(), { method: "user", user, password })
    assert.equal((await users.admit(requestWith(cookie))).name, user)
  }
})
