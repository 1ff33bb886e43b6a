"use strict";
// An Express app with logins. Set SECRET in the environment, and run:
// node express_app.js PORT ENDPOINTS [MAX_STALENESS_MS]

// @ts-ignore: their types are packages of their own
const [express, session] = [require("express"), require("express-session")];
const { Client } = require("tidemark");
const { middleware, sessionStore } = require("tidemark/express");

/** @typedef {(req: any, res: any, next: (error: unknown) => void) => void} Handler */

const [port, endpoints, bound = "1000"] = process.argv.slice(2);
const secret = process.env.SECRET ?? "";
const app = express();

const db = new Client(endpoints, { maxStalenessMs: Number(bound) });
const store = sessionStore(session, db);
app.use(middleware({ secret }));
app.use(session({ secret, store, resave: false, saveUninitialized: false }));

/** This example login checks no password. @type {Handler} */
const login = (req, res, next) => req.session.regenerate((/** @type {unknown} */ error) => {
  if (error) return next(error);
  req.session.user = req.params.number;
  return res.redirect(303, "/me");
});

/** @type {Handler} */
const me = (req, res) => res.type("text").send(req.session.user ?? "nobody");

/** @type {Handler} */
const logout = (req, res, next) =>
  req.session.destroy((/** @type {unknown} */ error) => (error ? next(error) : res.redirect(303, "/me")));

app.post("/login/:number", login).get("/me", me).post("/logout", logout);
app.listen(Number(port), "127.0.0.1");
