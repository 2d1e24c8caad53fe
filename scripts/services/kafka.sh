# Apache Kafka, one KRaft node, its jars fetched by Maven.

kafka_java=(java -Xms64m -Xmx384m -XX:+UseSerialGC -XX:TieredStopAtLevel=1
	-XX:-UsePerfData -Djava.awt.headless=true -Dorg.slf4j.simpleLogger.defaultLogLevel=warn)

kafka_packages() {
	command -v java >/dev/null || echo default-jre-headless
	# Maven is only for fetching.
	[ -d "$state/kafka/jars" ] || command -v mvn >/dev/null || echo maven
}

# kafka_jars downloads into a temporary folder, so that a partial download is
# never used.
kafka_jars() {
	local dir=$state/kafka
	[ ! -d "$dir/jars" ] || return 0
	rm -rf "$dir/jars.new"
	maven -f "$scripts/kafka.xml" dependency:copy-dependencies \
		-DoutputDirectory="$dir/jars.new" >"$dir/out" 2>&1 ||
		{ tail -n 20 "$dir/out" >&2; fail "cannot fetch the jars of Kafka; to use a broker of your own set SEMEL_TEST_KAFKA_BROKERS"; }
	mv "$dir/jars.new" "$dir/jars"
}

kafka_properties() {
	cat <<-END
		process.roles=broker,controller
		node.id=1
		controller.quorum.voters=1@127.0.0.1:$(($1 + 1))
		listeners=PLAINTEXT://127.0.0.1:$1,CONTROLLER://127.0.0.1:$(($1 + 1))
		advertised.listeners=PLAINTEXT://127.0.0.1:$1
		listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
		controller.listener.names=CONTROLLER
		log.dirs=$state/kafka/logs

		# One node keeps one copy of everything.
		offsets.topic.replication.factor=1
		offsets.topic.num.partitions=5
		transaction.state.log.replication.factor=1
		transaction.state.log.min.isr=1
		transaction.state.log.num.partitions=5
		share.coordinator.state.topic.replication.factor=1
		share.coordinator.state.topic.min.isr=1
		share.coordinator.state.topic.num.partitions=5

		# Detect a killed member or broker quickly.
		group.initial.rebalance.delay.ms=0
		group.min.session.timeout.ms=500
		group.consumer.min.session.timeout.ms=500
		group.consumer.min.heartbeat.interval.ms=100
		broker.session.timeout.ms=3000
		broker.heartbeat.interval.ms=500

		# Allow a payload of 10 MB plus headers.
		message.max.bytes=16777216
		replica.fetch.max.bytes=16777216

		# Reject mistyped topics, and keep records with old timestamps.
		auto.create.topics.enable=false
		log.retention.ms=-1

		# Many small topics on a small machine.
		log.segment.bytes=67108864
		log.index.size.max.bytes=1048576
		log.cleaner.dedupe.buffer.size=16777216
		num.network.threads=2
		num.io.threads=2
	END
}

# kafka_format prepares the data of the node in folder $1, once. The jars are in $2.
kafka_format() {
	[ ! -f "$1/logs/meta.properties" ] || return 0
	"${kafka_java[@]}" -cp "$2/*" kafka.tools.StorageTool format -t semelTestClusterAAAAAA \
		-c "$1/server.properties" >"$1/out" 2>&1 9>&- ||
		{ tail -n 20 "$1/out" >&2; fail "cannot format the data folder of Kafka"; }
}

kafka_start() {
	local dir=$state/kafka port
	kafka_jars
	port=$(choose_port kafka 19391 2)
	echo "$port" >"$dir/port"
	echo "127.0.0.1:$port" >"$dir/url"
	kafka_properties "$port" >"$dir/server.properties"
	kafka_format "$dir" "$dir/jars"
	setsid "${kafka_java[@]}" -cp "$dir/jars/*" kafka.Kafka "$dir/server.properties" >>"$dir/out" 2>&1 </dev/null 9>&- &
	record_pid kafka $!
	wait_until kafka accepts "$port"
}

kafka_stop() { stop kafka TERM; }
