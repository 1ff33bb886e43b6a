// Tidemark must be loaded before the first request arrives, or that request's late writes wait about a second.
export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") await import("./app/tidemark");
}
