(ns ryw.kills
  "Nodes that Jepsen's nemesis can kill and start again, which those of Maelstrom 0.2.4 cannot be."
  (:require [jepsen.db :as db]
            [jepsen.store :as store]
            [maelstrom.client :as c]
            [maelstrom.process :as process]
            [maelstrom.service :as service]))

(def init-timeout-ms 10000)

(defn- launch!
  "Each start has a log of its own, because Maelstrom would overwrite the last one."
  [{:keys [bin args net]} test node start]
  (let [log (str node (when (< 1 start) (str "-" start)) ".log")]
    (process/start-node! {:node-id node, :bin bin, :args args, :net net
                          :dir         (System/getProperty "java.io.tmpdir")
                          :log-stderr? (:log-stderr test)
                          :log-file    (.getCanonicalPath (store/path test "node-logs" log))})))

(defn- init! [net test node]
  (let [conn (c/open! net)]
    (try (c/rpc! conn node {:type "init", :node_id node, :node_ids (:nodes test)} init-timeout-ms)
         (finally (c/close! conn)))))

(defn db
  "Takes the options of maelstrom.db/db."
  [{:keys [net] :as opts}]
  (let [running  (atom {})
        starts   (atom {})
        services (atom nil)
        first?   (fn [test node] (= node (first (:nodes test))))
        stop!    (fn [node from-net]
                   (when-let [process (@running node)]
                     (swap! running dissoc node)
                     (process/stop-node! (assoc process :net from-net))))]
    (reify
      db/Process
      (start! [_ test node]
        (when-not (@running node)
          (let [start (get (swap! starts update node (fnil inc 0)) node)]
            (swap! running assoc node (launch! opts test node start))
            (init! net test node)))
        :running)

      ; The node keeps its place in the network. Otherwise Maelstrom would ignore, for good, each
      ; node that sends it a message meanwhile.
      (kill! [_ _ node]
        (stop! node (atom {}))
        :killed)

      db/DB
      (setup! [this test node]
        (when (first? test node)
          (reset! services (service/start-services! net (service/default-services test))))
        (db/start! this test node))

      (teardown! [_ test node]
        (stop! node net)
        (when (and (first? test node) @services)
          (service/stop-services! @services)
          (reset! services nil))))))
