@echo off
rem Runs Ottla's version of Kafka's tool kafka-metadata-quorum.bat, with its usual flags.
node "%~dp0..\..\..\dist\ottla.js" kafka metadata-quorum %*
