import assert from "node:assert/strict"
import { test } from "node:test"
import { csvOf } from "./csv.js"

const cell = (value: string | number | null) => csvOf([[value]]).slice(1, -2)

test("a file has a byte-order mark, CRLF, and quotes around text", () =>
  assert.equal(
    csvOf([
      ["é", 'a "b",\nc'],
      [-1, null],
    ]),
    '\ufeff"é","a ""b"",\nc"\r\n-1,\r\n',
  ))

test("no text starts a formula, also if a spreadsheet splits the line at semicolons or tabs", () => {
  for (const start of ["", " ", "\t", "\r", "a;", "a; ", "a\n", 'a;"'])
    for (const sign of ["=", "+", "-", "@", "＝"])
      for (const part of cell(`${start}${sign}1+1`).split(/[;\t\r\n]/))
        assert.doesNotMatch(part, /^["\s]*[=+\-@＝]/, JSON.stringify(start + sign))
})

test("digits that a spreadsheet would change stay text", () =>
  assert.deepEqual(["007", "12345678901234567", "12"].map(cell), [`"'007"`, `"'12345678901234567"`, '"12"']))
