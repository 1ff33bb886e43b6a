(ns ryw
  "Maelstrom's command line, with two workloads for ryw_read and a nemesis that kills nodes."
  (:require [jepsen.cli :as cli]
            [maelstrom.core :as core]
            [maelstrom.db :as db]
            [ryw.kills :as kills]
            [ryw.workload :as workload]))

(def workloads
  (assoc core/workloads
         :ryw         (partial workload/workload false)
         :ryw-session (partial workload/workload true)))

(def faults #{:partition :kill})

(def options
  (concat
    (remove #(#{"--workload NAME" "--nemesis FAULTS"} (second %))
            (concat core/test-opt-spec core/opt-spec))
    [["-w" "--workload NAME" "ryw, ryw-session, or one of Maelstrom's own."
      :default  :ryw
      :parse-fn keyword
      :validate [workloads (cli/one-of workloads)]]
     [nil "--nemesis FAULTS" "partition, kill, or both with a comma between them."
      :default  #{}
      :parse-fn #(set (map keyword (re-seq #"[^,\s]+" %)))
      :validate [#(every? faults %) (cli/one-of faults)]]
     [nil "--forgetful" "Clients send no index and no session token, so the test should fail."]]))

(defn make-test
  "Maelstrom has no way to plug in a workload, so its tables are exchanged while it builds the test."
  [opts]
  (with-redefs [core/workloads workloads
                db/db          (if (:kill (:nemesis opts)) kills/db db/db)]
    (core/maelstrom-test opts)))

(defn -main [& args]
  (cli/run! (merge (cli/single-test-cmd {:test-fn make-test, :opt-spec options, :opt-fn* core/opt-fn})
                   (cli/serve-cmd))
            args))
