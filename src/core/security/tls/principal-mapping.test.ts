// The expected values are the results of Java 17 and Kafka 4.3.1.
import assert from "node:assert/strict"
import { X509Certificate } from "node:crypto"
import { test } from "node:test"
import { encode, encodeOid, sequence, tags } from "./der.js"
import { distinguishedName } from "./distinguished-name.js"
import { createAuthority } from "./issue-certificates.js"
import { nameMapper, principalMapper } from "./principal-mapping.js"

test("special characters in a name are escaped as in Java", async () => {
  const names = {
    'Doe, "J" <a+b>;\\=#': String.raw`CN=Doe\, \"J\" \<a\+b\>\;\\\=\#`,
    "  a b  ": String.raw`CN=\ \ a b\ \ `,
    "Zoë 日本😀": "CN=Zoë 日本😀",
    "a\0b": "CN=a\\00b",
    "\ra\nb\r": "CN=\\\ra\nb\\\r",
  }
  for (const [name, expected] of Object.entries(names)) {
    const { cert } = await createAuthority({ name, nowMs: 0, days: 1 })
    assert.equal(principalMapper("DEFAULT")(new X509Certificate(cert).raw), expected)
  }
})

test("the last part of a name comes first, and attributes without a keyword are hexadecimal", () => {
  const value = (oid: string, text: string) => sequence(encodeOid(oid), encode(tags.ia5String, Buffer.from(text)))
  const subject = sequence(
    encode(tags.set, value("0.9.2342.19200300.100.1.25", "com")),
    encode(tags.set, value("2.5.4.11", "ops"), value("2.5.4.3", "b")),
    encode(tags.set, value("1.2.840.113549.1.9.1", "a@b.c")),
  )
  const version1 = sequence(sequence(...Array(4).fill(sequence()), subject))
  assert.equal(distinguishedName(version1), "1.2.840.113549.1.9.1=#16056140622e63,OU=ops+CN=b,DC=com")
  assert.equal(principalMapper("DEFAULT")(version1.subarray(0, 30)), undefined)
})

test("the first rule that matches the whole name applies", () => {
  const users = {
    "RULE:^CN=(.*?),OU=.*$/$1/L,DEFAULT": "ann",
    "RULE:CN=(.*?)/$1/U": "ANN,OU=OPS",
    "RULE:(.*)/x$1/": "xCN=Ann,OU=Opsx",
    "RULE:^CN=(\\w{1,9}),(.*)$/$1@$4$12/ , DEFAULT": "Ann@$4Ann2",
    "RULE:^CN=(?<n>\\w+).*/${n}\\/\\$/": "Ann/$",
    "RULE:x/y/,,DEFAULT,": "CN=Ann,OU=Ops",
    "": undefined,
  }
  for (const [rules, user] of Object.entries(users)) assert.equal(nameMapper(rules)("CN=Ann,OU=Ops"), user, rules)
})

test("a wrong rule is an error that names the setting", () => {
  for (const rules of ["RULE:x/y", "RULE:.*/y/LU", "DEFAULTx", "RULE:(/y/"])
    assert.throws(() => nameMapper(rules), /ssl.principal.mapping.rules/)
})

test("a name cannot make a rule slow", () => {
  assert.equal(nameMapper("RULE:^CN=(a+)+$/$1/")(`CN=${"a".repeat(1000)}!`), undefined)
})
