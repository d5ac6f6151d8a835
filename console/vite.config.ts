import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";
import { licenses } from "./build/licenses.ts";
import { openapi } from "./build/openapi.ts";

export default defineConfig(({ command }) => ({
  base: command === "serve" ? "/console/" : "./",
  plugins: [react(), openapi(), licenses()],
  server: { proxy: { "/console/api": { target: process.env.GATEWAY_URL ?? "http://127.0.0.1:9644" } } },
  // The gateway serves the files below assets/. Relative URLs also work behind a proxy that adds a path prefix.
  experimental: { renderBuiltUrl: (file) => `./assets/${file}` },
  build: {
    outDir: "../crates/gateway/assets/console",
    emptyOutDir: true,
    modulePreload: false,
    // The gateway embeds a fixed list of files, so the bundle is not split and its names have no hashes.
    chunkSizeWarningLimit: 600,
    rolldownOptions: { output: { entryFileNames: "console.js", assetFileNames: "console[extname]" } },
  },
}));
