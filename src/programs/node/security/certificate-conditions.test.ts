import assert from "node:assert/strict"
import { X509Certificate } from "node:crypto"
import { test } from "node:test"
import { createAuthority, dayMs, issueCertificate } from "../../../core/security/tls/issue-certificates.js"
import { authorityValidity, validityOf } from "../../../core/security/tls/validity.js"
import { certificateConditions } from "./certificate-conditions.js"

const nowMs = Date.UTC(2030, 0)
const other = await createAuthority({ name: "other", nowMs, days: 1 })

async function conditionsAfter(days: number, authorityDays: number): Promise<(laterDays: number) => string> {
  const authority = await createAuthority({ name: "ca", nowMs, days: authorityDays })
  const { cert } = await issueCertificate(authority, { name: "node", hosts: ["a"], nowMs, days })
  const own = new X509Certificate(cert)
  const material = { cert, ca: [other.cert, authority.cert] }
  const store = { validity: validityOf(own), authorityValidity: authorityValidity(own, material) }
  const stores = ["SSL", "HTTP"].map((listener) => [listener, store] as const)
  return (laterDays) =>
    [...certificateConditions(stores, nowMs + laterDays * dayMs)]
      .map(({ level, text }) => `${level}: ${text}`)
      .join("\n")
}

test("a certificate is a warning in its last fifth, and a problem after its end", async () => {
  const [year, short] = [await conditionsAfter(365, 3650), await conditionsAfter(10, 3650)]
  assert.equal(year(291) + short(7), "")
  assert.match(year(293), /^near: the certificate of listeners SSL, HTTP expires at 2030-12-31\S+$/)
  assert.match(short(9), /^near: /)
  assert.match(year(366), /^reached: the certificate of listeners SSL, HTTP has expired at \S+$/)
})

test("the authority that has signed a certificate is a warning before its end, and other authorities are none", async () => {
  const after = await conditionsAfter(365, 200)
  assert.equal(after(100), "")
  assert.match(after(190), /^near: the authority \(CA\) of the certificate of listeners SSL, HTTP expires/)
})
