@echo off
rem Runs Ottla's version of Kafka's tool kafka-consumer-perf-test.bat, with its usual flags.
node "%~dp0..\..\..\dist\ottla.js" kafka consumer-perf-test %*
