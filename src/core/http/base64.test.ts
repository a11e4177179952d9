import assert from "node:assert/strict"
import { test } from "node:test"
import { isBase64 } from "./base64.js"

function compare(text: string): void {
  const isValid = text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text)
  if (isBase64(text) !== isValid) assert.fail(`wrong for ${JSON.stringify(text.slice(-200))}`)
}

test("base64 has only the characters of its alphabet, at each place", () => {
  for (const valid of ["QUJD", "QUI=", "QQ==", `${"QUJD".repeat(40)}QQ==`])
    for (const at of [0, 1, valid.length >> 1, valid.length - 3, valid.length - 2, valid.length - 1])
      for (let code = 0; code < 0x180; code++)
        compare(valid.slice(0, at) + String.fromCharCode(code) + valid.slice(at + 1))
})

test("padding is only at the end, also where a long text is divided", () => {
  const textsOf = (length: number): string[] =>
    length === 0 ? [""] : textsOf(length - 1).flatMap((text) => [..."B= "].map((last) => text + last))
  for (const length of [0, 1, 2, 3, 4, 8]) textsOf(length).forEach(compare)
  for (const text of textsOf(4)) for (const end of ["", "QQ=="]) compare("B".repeat(65_532) + text + end)
})
