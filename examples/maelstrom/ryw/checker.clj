(ns ryw.checker
  "Judges each ryw_read by what its client knew. A read may be as old as that allows."
  (:require [jepsen.checker :as checker]))

(defn- ok? [op] (= :ok (:type op)))

(defn- index-writes
  "Returns the writes by their [key value], and the acknowledged ones by key and commit_index."
  [ops]
  (let [writes (filter #(= :write (:f %)) ops)]
    {:by-value (into {} (map (juxt :value identity)) writes)
     :by-key   (reduce (fn [by-key {[k] :value, index :commit-index, :as write}]
                         (update by-key k (fnil assoc (sorted-map)) index write))
                       {}
                       (filter ok? writes))}))

(defn- missed-write
  "Returns an acknowledged write up to `index` that has replaced what `read` found. A write without
  an answer has no known place in the log, so its value is never too old."
  [{:keys [by-value by-key]} {[k v] :value, :as read} index]
  (when-let [found (if (nil? v) 0 (:commit-index (by-value (:value read))))]
    (some-> (by-key k) (subseq > found <= index) first val)))

(defn- judge-read
  "`wrote` is the largest commit_index of the client, and `saw` the largest index that it has read."
  [writes {:keys [wrote saw]} {[_ v] :value, as-of :as-of, :as read}]
  (let [source ((:by-value writes) (:value read))
        older  (fn [kind index]
                 (let [missed (missed-write writes read index)]
                   (when (or missed (and as-of (< as-of index)))
                     {:kind kind, :must-include index, :missed missed})))]
    (cond (and (some? v) (nil? source)) {:kind :invented-value}
          (= :fail (:type source))      {:kind :read-of-refused-write, :write source}
          :else (or (older :read-your-writes wrote)
                    (older :monotonic-reads saw)
                    (when as-of (older :wrong-index as-of))
                    (when (and as-of (< as-of (:commit-index source 0)))
                      {:kind :wrong-index, :write source})))))

(defn- judge
  "Returns what is wrong with a completed operation, or nil."
  [writes known op]
  (cond (and (ok? op) (= :ryw_read (:f op)))
        (judge-read writes known op)

        ; A node says that what the session has seen is not in its history.
        (and (vector? (:error op)) (= :precondition-failed (first (:error op))))
        {:kind :session-refused}))

(defn- learn
  "Only a session token carries on what was read."
  [writes known op]
  (cond (not (ok? op))     known
        (= :write (:f op)) (update known :wrote max (:commit-index op))
        (:session op)      (update known :saw max (or (:as-of op) 0)
                                   (:commit-index ((:by-value writes) (:value op)) 0))
        :else              known))

(defn- violations-of-client [writes ops]
  (let [knowns (reductions (partial learn writes) {:wrote 0, :saw 0} ops)]
    (remove nil? (map #(some-> (judge writes %1 %2) (assoc :op %2)) knowns ops))))

(defn checker []
  (reify checker/Checker
    (check [_ test history _]
      (let [ops    (->> history (remove #(= :invoke (:type %))) (mapv #(into {} %)))
            reads  (filter #(and (= :ryw_read (:f %)) (ok? %)) ops)
            blind  (filter #(and (= :write (:f %)) (ok? %) (not (integer? (:commit-index %)))) ops)
            found  (if (seq blind)
                     (for [op blind] {:kind :no-commit-index, :op op})
                     (mapcat (partial violations-of-client (index-writes ops))
                             (vals (group-by :client ops))))]
        {:valid?     (cond (seq found)    false
                           (empty? reads) :unknown
                           :else          true)
         :served     (frequencies (map #(or (:reason %) "leader_or_unknown") reads))
         :violations (into {} (for [[kind all] (group-by :kind found)]
                                [kind {:count (count all)
                                       :first (apply min-key (comp :index :op) all)}]))}))))
