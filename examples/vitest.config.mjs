export default { esbuild: { target: "node20" }, test: { globals: true, testTimeout: 60_000, include: ["*.test.ts"] } }
