(ns ryw.workload
  "Clients that write, and read what they wrote. Each request goes to a random node."
  (:require [jepsen.client :as client]
            [jepsen.generator :as gen]
            [maelstrom.client :as c]
            [ryw.checker :as checker]
            [slingshot.slingshot :refer [try+]]))

(def key-count 8)

(defn- ask
  "Returns the body of the reply. That a key is missing is an answer too."
  [conn test op body]
  (let [timeout-ms (max 1000 (* 10 (:mean (:latency test))))]
    (try+ (c/rpc! conn (:node op) body timeout-ms)
          (catch (and (= "ryw_read" (:type body)) (map? %) (= 20 (:code %))) error
            (:body error)))))

(defn- request [sessions? {:keys [index session]} {[k v] :value, f :f}]
  (case f
    ; With --maelstrom, only a write in a session is told its commit_index.
    :write    {:type "write", :key k, :value v, :session session}
    :ryw_read (cond-> {:type "ryw_read", :key k, :last_write_index index}
                sessions? (assoc :session session))))

(defn- need
  "The index that a read asks for. Another node's session token may be any JSON."
  [{:keys [last_write_index session]}]
  (let [index (when (map? session) (get session "index"))]
    (max last_write_index (if (integer? index) index 0))))

(defn- answered [sessions? op body reply]
  (cond-> (case (:f op)
            :write    (assoc op :commit-index (:commit_index reply))
            :ryw_read (assoc op
                             :value     [(:key body) (:value reply)]
                             :need      (need body)
                             :as-of     (or (:proved_index reply)
                                            (:follower_applied_index reply)
                                            (get (:session reply) "index"))
                             :served-by (:served_by reply)
                             :reason    (or (:reason reply)
                                            (when (:follower_applied_index reply) "follower"))))
    true      (assoc :type :ok)
    sessions? (assoc :session (:session reply {}))))

(defn- remember
  "A client keeps either its session token or its largest commit_index."
  [memory sessions? reply]
  (if sessions?
    (update memory :session #(or (:session reply) %))
    (update memory :index max (or (:commit_index reply) 0))))

(defrecord Client [net sessions? conn memory]
  client/Client
  (open! [this _ _] (assoc this :conn (c/open! net), :memory (atom {:index 0, :session {}})))
  (setup! [_ _])
  (invoke! [_ test op]
    (let [op   (assoc op :node (rand-nth (:nodes test)), :client (:node-id conn))
          body (request sessions? @memory op)]
      (c/with-errors op #{:ryw_read}
        (let [reply (ask conn test op body)]
          (when-not (:forgetful test)
            (swap! memory remember sessions? reply))
          (answered sessions? op body reply)))))
  (teardown! [_ _])
  (close! [_ _] (c/close! conn))

  ; After a timeout, the client goes on with what it remembers.
  client/Reusable
  (reusable? [_ _] true))

(defn- round
  "Writes a key and reads it. Then reads some key thrice, which shows reads that go back in time."
  [value]
  (let [[own other] (repeatedly 2 #(rand-int key-count))]
    (into [{:f :write, :value [own value]}]
          (for [k [own own other other other]]
            {:f :ryw_read, :value [k nil]}))))

(defn workload [sessions? opts]
  (let [last-value (atom 0)] ; Each value is written once, so it names its write.
    {:client    (->Client (:net opts) sessions? nil nil)
     :checker   (checker/checker)
     :generator (gen/each-thread (fn [] (round (swap! last-value inc))))}))
